package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.ReadSink;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.s3.StoredObject;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The running GETs of one cache. A GET outlasts the call that began it, so that the call's
 * repetition joins it, and the call for the following bytes continues it. Safe for use by many
 * threads.
 */
final class BucketDownloads implements AutoCloseable {
  /** Bounds the buffers and connections of a host that reads for many others. */
  private static final int MOST = 256;

  /** After this time without a call, the reader has gone elsewhere. */
  private static final Duration ABANDONED = Duration.ofSeconds(15);

  private final Environment environment;
  private final AtomicInteger running = new AtomicInteger();

  @GuardedBy("this")
  private final List<Download> parked = new ArrayList<>();

  @GuardedBy("this")
  private boolean sweeping;

  BucketDownloads(Environment environment) {
    this.environment = environment;
  }

  static long endOf(OriginRead range) {
    return Math.max(range.getUntil(), range.getOffset() + Math.max(1, range.getLength()));
  }

  /** The caller closes the result. Null: no GET brings these bytes next. */
  synchronized @Nullable Download resume(InodeId file, OriginRead range) {
    for (int i = 0; i < parked.size(); i++) {
      if (parked.get(i).serves(file, range)) {
        return parked.remove(i);
      }
    }
    return null;
  }

  /** The caller closes the result. Null: too many are running. */
  @Nullable Download begin(InodeId file, OriginRead range, ReadableBucket.Reader reader) {
    return running.get() < MOST ? new Download(file, range, reader) : null;
  }

  private synchronized void park(Download download) {
    download.parkedNanos = environment.nanos();
    parked.add(download);
    if (!sweeping) {
      sweep();
    }
  }

  private synchronized void sweep() {
    while (!parked.isEmpty()
        && environment.nanos() - parked.get(0).parkedNanos >= ABANDONED.toNanos()) {
      parked.remove(0).end();
    }
    sweeping = !parked.isEmpty();
    if (sweeping) {
      var _ = environment.schedule(ABANDONED.dividedBy(3), this::sweep);
    }
  }

  @Override
  public synchronized void close() {
    parked.forEach(Download::end);
    parked.clear();
  }

  /** One GET, for one thread at a time. Closing parks it if a further call is due. */
  final class Download implements AutoCloseable {
    private final InodeId file;
    private final long end;
    private final ReadableBucket.Reader reader;

    private long offset;

    /** Null between a delivery and the next call. */
    private @Nullable DownloadTarget target;

    private boolean goesOn;
    private long parkedNanos;

    private Download(InodeId file, OriginRead range, ReadableBucket.Reader reader) {
      this.file = file;
      this.offset = range.getOffset();
      this.end = endOf(range);
      this.reader = reader;
      running.incrementAndGet();
    }

    private boolean serves(InodeId wanted, OriginRead range) {
      return file.equals(wanted)
          && offset == range.getOffset()
          && end == endOf(range)
          && (target == null || target.length() == range.getLength());
    }

    /** The version of the next bytes; null if they have not all come after about this time. */
    @Nullable StoredObject await(int length, ReadSink sink, Duration time) throws IOException {
      goesOn = false;
      if (target == null) {
        target = new DownloadTarget(length, sink);
        reader.begin(target);
      }
      StoredObject version = reader.await(time);
      goesOn = version == null && target.detach();
      return version;
    }

    /** Passes on the bytes that have come. */
    void deliver(ReadSink sink) {
      try (DownloadTarget full = Objects.requireNonNull(target)) {
        target = null;
        full.deliver(sink);
        offset += Math.max(1, full.length());
      }
      goesOn = offset < end;
    }

    @Override
    public void close() {
      if (goesOn) {
        park(this);
      } else {
        end();
      }
    }

    private void end() {
      reader.close();
      if (target != null) {
        target.close();
      }
      running.decrementAndGet();
    }
  }
}
