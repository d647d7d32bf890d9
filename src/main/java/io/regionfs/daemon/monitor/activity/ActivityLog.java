package io.regionfs.daemon.monitor.activity;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.fuse.activity.Latencies;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.proto.ActivitySample;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.Requests;
import io.regionfs.proto.Transfers;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;

/**
 * Makes rates of the counters of a node: of the last seconds, and in steps of ten seconds of the
 * last hour. Needs less than 200 KiB, and 5 KiB per other host. Safe for use by many threads.
 */
final class ActivityLog {
  static final int MOST_SECONDS = 60;
  private static final int STEP_SECONDS = 10;
  private static final int MOST_STEPS = 360;
  private static final double MOST = 0.99;

  /**
   * The counters at one moment, which only grow.
   *
   * @param nanos the moment, as {@link System#nanoTime}
   * @param usedBytes memory that files use at this moment
   * @param cachedBytes the same for cached copies
   * @param caches of all caches with an origin together
   * @param transfers by the other host
   */
  record Counters(
      long nanos,
      Latencies reads,
      Latencies writes,
      Latencies others,
      long readBytes,
      long writtenBytes,
      long usedBytes,
      long cachedBytes,
      CacheCounts caches,
      Map<NodeId, RemoteTraffic.Bytes> transfers) {}

  private record Step(long endNanos, ActivitySample rates) {}

  /** One for each second, the latest first. */
  @GuardedBy("this")
  private final Deque<Counters> seconds = new ArrayDeque<>();

  @GuardedBy("this")
  private final Deque<Step> steps = new ArrayDeque<>();

  @GuardedBy("this")
  private Counters stepStart;

  ActivityLog(Counters start) {
    seconds.addFirst(start);
    stepStart = start;
  }

  /** Called about every second. */
  synchronized void add(Counters now) {
    seconds.addFirst(now);
    if (seconds.size() > MOST_SECONDS + 1) {
      seconds.removeLast();
    }
    if (now.nanos - stepStart.nanos >= TimeUnit.SECONDS.toNanos(STEP_SECONDS)) {
      steps.addLast(new Step(now.nanos, rates(stepStart, now).clearTransfers().build()));
      stepStart = now;
      if (steps.size() > MOST_STEPS) {
        steps.removeFirst();
      }
    }
  }

  /** The rates over about so many seconds up to the last {@link #add}. */
  synchronized ActivitySample latest(int over) {
    Iterator<Counters> all = seconds.iterator();
    Counters end = all.next();
    Counters start = end;
    for (int i = 0; i < Math.max(1, over) && all.hasNext(); i++) {
      start = all.next();
    }
    return rates(start, end).build();
  }

  /** The steps that ended at most so many seconds before {@code now}, the oldest first. */
  synchronized List<ActivitySample> history(long maxSeconds, long now) {
    List<ActivitySample> found = new ArrayList<>();
    for (Step step : steps) {
      long age = TimeUnit.NANOSECONDS.toMillis(Math.max(0, now - step.endNanos));
      if (age <= TimeUnit.SECONDS.toMillis(maxSeconds)) {
        found.add(step.rates.toBuilder().setAgeMillis((int) age).build());
      }
    }
    return found;
  }

  private static ActivitySample.Builder rates(Counters start, Counters end) {
    double duration = Math.max(1e-3, (end.nanos - start.nanos) / 1e9);
    Map<Integer, Transfers> transfers = transfers(start, end, duration);
    return ActivitySample.newBuilder()
        .putAllTransfers(transfers)
        .setTransferredBytes(
            (float)
                transfers.values().stream()
                    .mapToDouble(one -> one.getReadBytes() + one.getWrittenBytes())
                    .sum())
        .setReads(requests(end.reads.minus(start.reads), duration))
        .setWrites(requests(end.writes.minus(start.writes), duration))
        .setOthers(requests(end.others.minus(start.others), duration))
        .setReadBytes((float) ((end.readBytes - start.readBytes) / duration))
        .setWrittenBytes((float) ((end.writtenBytes - start.writtenBytes) / duration))
        .setUsedBytes(end.usedBytes)
        .setCachedBytes(end.cachedBytes)
        .setCacheReadBytes(rate(start, end, CacheCounts::getReadBytes, duration))
        .setDiskReadBytes(rate(start, end, CacheCounts::getDiskReadBytes, duration))
        .setLoadedBytes(rate(start, end, CacheCounts::getLoadedBytes, duration));
  }

  private static Map<Integer, Transfers> transfers(Counters start, Counters end, double duration) {
    Map<Integer, Transfers> rates = new HashMap<>();
    end.transfers.forEach((host, now) -> {
      RemoteTraffic.Bytes before = start.transfers.getOrDefault(host, RemoteTraffic.Bytes.NONE);
      if (!now.equals(before)) {
        rates.put(
            host.value(),
            Transfers.newBuilder()
                .setReadBytes((float) ((now.readBytes() - before.readBytes()) / duration))
                .setWrittenBytes((float) ((now.writtenBytes() - before.writtenBytes()) / duration))
                .build());
      }
    });
    return rates;
  }

  private static float rate(
      Counters start, Counters end, ToLongFunction<CacheCounts> count, double duration) {
    return (float) ((count.applyAsLong(end.caches) - count.applyAsLong(start.caches)) / duration);
  }

  private static Requests requests(Latencies served, double duration) {
    return Requests.newBuilder()
        .setRate((float) (served.count() / duration))
        .setMeanMicros((int) served.meanMicros())
        .setMostMicros((int) served.quantileMicros(MOST))
        .build();
  }
}
