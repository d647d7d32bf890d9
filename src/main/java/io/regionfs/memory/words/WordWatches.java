package io.regionfs.memory.words;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.WordCondition;
import io.regionfs.memory.WordWatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The words of a home that hosts wait for. An atomic operation of the home's process ends their
 * watches at once. Other changes are found by a scan, because the home runs no code for a one-sided
 * write or a store into a mapping. Safe for use by many threads; listeners run without the monitor.
 */
public final class WordWatches implements AutoCloseable {
  /** For so long a call may wait at the home. The next scan ends it. */
  public static final Duration BRIEF = Duration.ofMillis(20);

  /** Scans pause for half the age of the latest watch, within these bounds. */
  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(35);

  /** The shortest pause while atomic operations end the watches, so that scans find nothing. */
  private static final long CALM_PAUSE_NANOS = BRIEF.toNanos() / 2;

  private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Reads a word for one watch. */
  @FunctionalInterface
  public interface Reader {
    /**
     * Does not wait. Empty if the word cannot be read for a moment.
     *
     * @throws FsException if the watch has to end
     */
    OptionalLong tryRead();
  }

  /** A word, and the way to read it. */
  public record Word(InodeId inode, long offset, Reader reader) {}

  private record Place(InodeId inode, long offset) {}

  private final class Watch {
    final Place place;
    final Reader reader;
    final WordCondition until;
    final WordWatch.Listener listener;
    final boolean isBrief;
    final long since = environment.nanos();

    /** Set under the monitor, before other threads know the watch. */
    long number;

    Watch(Word word, WordCondition until, boolean isBrief, WordWatch.Listener listener) {
      this.place = new Place(word.inode, word.offset);
      this.reader = word.reader;
      this.until = until;
      this.isBrief = isBrief;
      this.listener = listener;
    }
  }

  private final Environment environment;
  private final DeferredTask scans;

  @GuardedBy("this")
  private final Map<Place, Set<Watch>> watches = new LinkedHashMap<>();

  /** Each scan reads these: they are new, or could not be read. The others are read less often. */
  @GuardedBy("this")
  private final Set<Watch> eager = new LinkedHashSet<>();

  /** The number of the latest watch. Changes under the monitor. */
  private volatile long latest;

  private volatile long latestAt;

  /** Whether an atomic operation has met a condition since a scan has last found one met. */
  private volatile boolean isCalm;

  private volatile Consumer<List<InodeId>> reports = files -> {};

  // Only scans use these.
  private long fullScanAt;
  private long reportedAt;
  private long reportedNumber;

  public WordWatches(Environment environment) {
    this.environment = environment;
    this.scans = new DeferredTask(environment, "word-scan", this::scan);
    this.fullScanAt = environment.nanos();
  }

  /** The listener hears of the files that have watches: of new ones soon, and each second. */
  public void reportFilesTo(Consumer<List<InodeId>> listener) {
    reports = listener;
  }

  /** Begins a watch, and returns what cancels it. */
  public Runnable add(Word word, WordCondition until, WordWatch.Listener listener) {
    Watch watch = new Watch(word, until, false, listener);
    begin(watch);
    return () -> tryRemove(watch);
  }

  /** Begins a watch that ends by itself after {@link #BRIEF}. */
  public void addBrief(Word word, WordCondition until, WordWatch.Listener listener) {
    begin(new Watch(word, until, true, listener));
  }

  private void begin(Watch watch) {
    synchronized (this) {
      watch.number = latest + 1;
      watches.computeIfAbsent(watch.place, absent -> new LinkedHashSet<>()).add(watch);
      eager.add(watch);
      latest = watch.number;
      latestAt = watch.since;
    }
    check(watch); // the word may have changed since the caller has read it
    scans.runWithin(Duration.ofNanos(shortestPause()));
  }

  private long shortestPause() {
    return isCalm ? CALM_PAUSE_NANOS : SHORTEST_PAUSE_NANOS;
  }

  /** To be taken before an atomic operation, for {@link #onChanged}. */
  public long mark() {
    return latest;
  }

  /**
   * An atomic operation has stored this value. To be called without the region's lock. A watch that
   * began after the mark may have seen a later value, so the word is read for it.
   */
  public void onChanged(InodeId inode, long offset, long value, long mark) {
    for (Watch watch : watchesOf(new Place(inode, offset))) {
      if (watch.number > mark) {
        check(watch);
      } else if (watch.until.isMetBy(value)) {
        isCalm = true;
        end(watch, OptionalLong.of(value));
      }
    }
  }

  private synchronized List<Watch> watchesOf(Place place) {
    Set<Watch> some = watches.get(place);
    return some == null ? List.of() : List.copyOf(some);
  }

  private enum Check {
    MET,
    NOT_MET,
    /** The word cannot be read now. */
    MISSED
  }

  @CanIgnoreReturnValue
  private Check check(Watch watch) {
    OptionalLong value;
    try {
      value = watch.reader.tryRead();
    } catch (FsException e) { // the waiting host gets the reason when it reads the word
      end(watch, OptionalLong.empty());
      return Check.NOT_MET;
    }
    if (value.isPresent() && watch.until.isMetBy(value.getAsLong())) {
      end(watch, value);
      return Check.MET;
    }
    return value.isPresent() ? Check.NOT_MET : Check.MISSED;
  }

  private void end(Watch watch, OptionalLong met) {
    if (tryRemove(watch)) {
      watch.listener.onEnded(met);
    }
  }

  private synchronized boolean tryRemove(Watch watch) {
    Set<Watch> some = watches.get(watch.place);
    if (some == null || !some.remove(watch)) {
      return false;
    }
    if (some.isEmpty()) {
      watches.remove(watch.place);
    }
    eager.remove(watch);
    return true;
  }

  private void scan() {
    long now = environment.nanos();
    boolean isFull = now - fullScanAt >= 0;
    if (isFull) {
      fullScanAt = now + LONGEST_PAUSE_NANOS;
    }
    boolean missed = false;
    try {
      for (Watch watch : takeDue(isFull, now)) {
        Check found = check(watch);
        if (found == Check.MET) {
          isCalm = false;
        } else if (found == Check.MISSED) {
          missed = true;
          retry(watch);
        }
        if (watch.isBrief && now - watch.since >= BRIEF.toNanos()) {
          end(watch, OptionalLong.empty());
        }
      }
      if (isFull) {
        report(now);
      }
    } finally {
      planScan(missed);
    }
  }

  private synchronized List<Watch> takeDue(boolean isFull, long now) {
    List<Watch> due = new ArrayList<>();
    if (isFull) {
      watches.values().forEach(due::addAll);
    } else {
      due.addAll(eager);
    }
    eager.removeIf(watch -> now - watch.since > 2 * LONGEST_PAUSE_NANOS);
    return due;
  }

  private synchronized void retry(Watch watch) {
    if (watches.getOrDefault(watch.place, Set.of()).contains(watch)) {
      eager.add(watch);
    }
  }

  private void report(long now) {
    long number = latest;
    if (number != reportedNumber || now - reportedAt >= REPORT_NANOS) {
      reportedNumber = number;
      reportedAt = now;
      reports.accept(files());
    }
  }

  private synchronized List<InodeId> files() {
    return watches.keySet().stream().map(Place::inode).distinct().toList();
  }

  private void planScan(boolean missed) {
    if (!isEmpty()) {
      long now = environment.nanos();
      long pause = missed ? 0 : Math.max(shortestPause(), (now - latestAt) / 2);
      scans.runWithin(
          Duration.ofNanos(Math.max(SHORTEST_PAUSE_NANOS, Math.min(pause, fullScanAt - now))));
    }
  }

  private synchronized boolean isEmpty() {
    return watches.isEmpty();
  }

  /** The number of watches. */
  public synchronized int size() {
    return watches.values().stream().mapToInt(Set::size).sum();
  }

  /** Ends the scans. Waiting hosts notice that their connections end. */
  @Override
  public void close() {
    scans.close();
  }
}
