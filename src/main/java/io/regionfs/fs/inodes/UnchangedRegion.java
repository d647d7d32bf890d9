package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.ReadOnlyRegion;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordWatch;
import java.time.Duration;
import java.time.Instant;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of an origin's file in a writable cache, until a program on any host changes it. The
 * {@link OpenInode} then attaches the copy's region instead. Reads and waits that have begun here
 * go on there. Safe for use by many threads.
 */
final class UnchangedRegion extends ReadOnlyRegion {
  /** Without a lease nothing announces the copy, so a waiter looks again after this time. */
  private static final Duration LOOK = Duration.ofMillis(50);

  /**
   * What the region needs of its open inode.
   *
   * @param present asks whether the file has been copied, and returns its region now. That is null
   *     for an empty copy
   * @param leasedNanos for how long {@link #onLeaseEnded} announces a copy
   */
  record File(Supplier<@Nullable Region> present, LongSupplier leasedNanos) {}

  private final Environment environment;
  private final Regions regions;
  private final Region origin;
  private final File file;

  /** What ends each watch for a word, in the order in which they began. */
  private final Queue<Runnable> watches = new ConcurrentLinkedQueue<>();

  /** {@link #close} closes the region of the origin. */
  UnchangedRegion(
      Environment environment, Regions regions, Attributes version, Region origin, File file) {
    super(version);
    this.environment = environment;
    this.regions = regions;
    this.origin = origin;
    this.file = file;
  }

  @Override
  public void prepare(boolean paged) {
    follow(region -> region.prepare(paged), () -> {});
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    follow(
        region -> region.read(offset, length, bounceBuffer, sink),
        () -> sink.accept(bounceBuffer.address(), 0));
  }

  @Override
  public void readPages(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    follow(
        region -> region.readPages(offset, length, bounceBuffer, sink),
        () -> sink.accept(bounceBuffer.address(), 0));
  }

  /** Other hosts refuse to load the origin's bytes once they know of the copy. */
  private void follow(Consumer<Region> read, Runnable ifEmpty) {
    try {
      read.accept(origin);
    } catch (FsException e) {
      Region present = e.isOutcomeUnknown() ? this : file.present.get();
      if (equals(present)) {
        throw e;
      } else if (present == null) {
        ifEmpty.run();
      } else {
        read.accept(present);
      }
    }
  }

  @Override
  public long seek(long offset, boolean hole) {
    return origin.seek(offset, hole);
  }

  @Override
  public void setModified(Instant mtime) {
    origin.setModified(mtime);
  }

  /** Only for a load: the file is copied before a change. */
  @Override
  public WordCall.Result useWord(WordCall load) {
    try (TransferBuffer buffer = regions.newBuffer(Long.BYTES)) {
      if (ReadSink.readInto(this, load.offset(), Long.BYTES, buffer) < Long.BYTES) {
        throw beyondTheEnd(load);
      }
      return load.resultOf(RawMemory.getLong(buffer.address()));
    }
  }

  private static FsException beyondTheEnd(WordCall load) {
    return new FsException(Errno.ENXIO, "the file ends before " + load.end());
  }

  /** The word cannot change before the file is copied, which ends this host's lease on it. */
  @Override
  public WordWatch watchWord(WordCall load, WordWatch.Listener listener) {
    Runnable end = () -> listener.onEnded(OptionalLong.empty());
    watches.add(end); // first, so that no recall is missed
    boolean watching = false;
    try {
      Region present = file.present.get();
      if (present == null) {
        throw beyondTheEnd(load);
      } else if (!equals(present)) {
        return present.watchWord(load, listener);
      }
      long value = useWord(load).current();
      Duration valid = Duration.ofNanos(Math.max(LOOK.toNanos(), file.leasedNanos.getAsLong()));
      Environment.Timer timer = environment.schedule(valid, () -> endWatch(end));
      watching = true;
      return new WordWatch(
          value,
          () -> {
            timer.cancel();
            watches.remove(end);
          });
    } finally {
      if (!watching) {
        watches.remove(end);
      }
    }
  }

  private void endWatch(Runnable end) {
    if (watches.remove(end)) {
      end.run();
    }
  }

  /** The file may have been copied. Does not wait. */
  void onLeaseEnded() {
    watches.forEach(this::endWatch);
  }

  @Override
  public void close() {
    origin.close();
  }
}
