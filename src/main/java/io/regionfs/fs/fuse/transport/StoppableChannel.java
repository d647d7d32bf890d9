package io.regionfs.fs.fuse.transport;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;

/**
 * The open /dev/fuse of a mount whose requests come over io_uring. Only FORGET and INTERRUPT arrive
 * here. {@link #stop} ends the wait for them. Thread-safe.
 */
public final class StoppableChannel extends NonBlockingChannel {
  private static final int POLLFD_BYTES = 8;
  private static final int EVENTS = 4;
  private static final LibC LIBC = LibC.INSTANCE;

  /** An eventfd. */
  private final int stop;

  /** Two struct pollfd. The results that poll(2) writes into them are ignored. */
  private final long pollfds = RawMemory.allocate(2 * POLLFD_BYTES);

  private volatile boolean stopped;

  /**
   * @param fd of /dev/fuse; the constructor sets O_NONBLOCK
   */
  public StoppableChannel(int fd) {
    super(fd);
    this.stop = LIBC.eventfd(0, LibC.O_CLOEXEC);
    if (stop < 0) {
      throw new IllegalStateException("no eventfd: errno " + LibC.errno());
    }
    RawMemory.putInt(pollfds, fd);
    RawMemory.putInt(pollfds + EVENTS, LibC.POLLIN);
    RawMemory.putInt(pollfds + POLLFD_BYTES, stop);
    RawMemory.putInt(pollfds + POLLFD_BYTES + EVENTS, LibC.POLLIN);
  }

  /** An eventfd that is readable after {@link #stop}. */
  int stopDescriptor() {
    return stop;
  }

  /** From now on {@link #receive} returns {@link #END}. */
  void stop() {
    stopped = true;
    long one = RawMemory.allocate(Long.BYTES);
    RawMemory.putLong(one, 1);
    LIBC.write(stop, one, Long.BYTES);
    RawMemory.free(one);
  }

  @Override
  public int receive(long address, int capacity) {
    while (!stopped) {
      int length = device.tryReceive(address, capacity);
      if (length != DeviceChannel.NONE) {
        return length;
      }
      LIBC.poll(pollfds, 2, -1);
    }
    return END;
  }

  @Override
  public void close() {
    LIBC.close(stop);
    RawMemory.free(pollfds);
  }
}
