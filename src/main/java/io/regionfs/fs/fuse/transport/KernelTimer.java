package io.regionfs.fs.fuse.transport;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;

/**
 * A timerfd. Unlike the time limit of a wait in Java, it can be set without waking the thread that
 * waits for it. One thread at a time sets it, and one at a time waits.
 */
final class KernelTimer implements AutoCloseable {
  private static final int CLOCK_MONOTONIC = 1;

  /** The offset of it_value.tv_nsec in a struct itimerspec. */
  private static final int VALUE_NANOS = 24;

  private static final int ITIMERSPEC_BYTES = 32;
  private static final LibC LIBC = LibC.INSTANCE;

  private final int fd;

  /** A struct itimerspec, and behind it room for the result of read(2). */
  private final long memory;

  KernelTimer() {
    fd = LIBC.timerfd_create(CLOCK_MONOTONIC, LibC.O_CLOEXEC);
    if (fd < 0) {
      throw new IllegalStateException("no timerfd: errno " + LibC.errno());
    }
    memory = RawMemory.allocate(ITIMERSPEC_BYTES + Long.BYTES);
    RawMemory.fill(memory, ITIMERSPEC_BYTES, (byte) 0);
  }

  /**
   * Replaces the earlier setting, even if that has expired.
   *
   * @param nanos more than 0, and less than a second
   */
  void set(long nanos) {
    RawMemory.putLong(memory + VALUE_NANOS, nanos);
    LIBC.timerfd_settime(fd, 0, memory, 0);
  }

  /** Returns when the timer has expired, or earlier after a signal. */
  void await() {
    LIBC.read(fd, memory + ITIMERSPEC_BYTES, Long.BYTES);
  }

  @Override
  public void close() {
    LIBC.close(fd);
    RawMemory.free(memory);
  }
}
