package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.memory.BackingFile;
import java.time.Instant;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The file of a direct region, from when it is given to the kernel until the kernel closes it. Safe
 * for use by many threads.
 */
final class LentFile implements BackingFile {
  private final LentRegion region;
  private final PassthroughMode mode;

  @GuardedBy("this")
  private boolean closed;

  LentFile(LentRegion region, PassthroughMode mode) {
    this.region = region;
    this.mode = mode;
  }

  @Override
  public int descriptor() {
    return mode.file().descriptor();
  }

  @Override
  public synchronized @Nullable Instant readAt() {
    return closed ? null : mode.readAt();
  }

  @Override
  public synchronized boolean takeFullMemoryMark() {
    return !closed && mode.takeFullMemoryMark();
  }

  @Override
  public synchronized void onGrowth(LongConsumer listener) {
    if (!closed) {
      mode.onGrowth(listener);
    }
  }

  /** Asks the file for its state only once. */
  @Override
  public @Nullable Instant end() {
    return endOnce() ? mode.wasReadAt() : null;
  }

  @Override
  public void close() {
    var _ = endOnce();
  }

  private boolean endOnce() {
    synchronized (this) {
      if (closed) {
        return false;
      }
      closed = true;
    }
    region.endPassThrough(mode);
    return true;
  }
}
