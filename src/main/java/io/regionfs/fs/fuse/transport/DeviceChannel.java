package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The open /dev/fuse of one mount. The caller closes the descriptor. Thread-safe. */
public final class DeviceChannel implements FuseChannel {
  /** What {@link #tryReceive} returns if there is no request. */
  static final int NONE = -2;

  private static final Logger LOG = LoggerFactory.getLogger(DeviceChannel.class);

  /** FUSE_DEV_IOC_BACKING_OPEN, with a struct fuse_backing_map: descriptor, flags, padding. */
  private static final long BACKING_OPEN = 0x4010E501L;

  private static final int BACKING_MAP_BYTES = 16;

  /** FUSE_DEV_IOC_BACKING_CLOSE, with the id. */
  private static final long BACKING_CLOSE = 0x4004E502L;

  private static final LibC LIBC = LibC.INSTANCE;

  private final int fd;

  public DeviceChannel(int fd) {
    this.fd = fd;
  }

  /** False if the mount has ended. */
  public boolean isConnected() {
    long pollfd = RawMemory.allocate(Long.BYTES);
    RawMemory.putLong(pollfd, Integer.toUnsignedLong(fd)); // without events, only an error counts
    boolean connected = LIBC.poll(pollfd, 1, 0) <= 0;
    RawMemory.free(pollfd);
    return connected;
  }

  /** From now on {@link #receive} sleeps, whatever an earlier process has set. */
  public void block() {
    LIBC.fcntl(fd, LibC.F_SETFL, LIBC.fcntl(fd, LibC.F_GETFL, 0) & ~LibC.O_NONBLOCK);
  }

  /** From now on {@link #tryReceive} returns at once. */
  void doNotBlock() {
    int flags = LIBC.fcntl(fd, LibC.F_GETFL, 0);
    if (flags < 0 || LIBC.fcntl(fd, LibC.F_SETFL, flags | LibC.O_NONBLOCK) < 0) {
      throw new IllegalStateException("/dev/fuse refuses O_NONBLOCK: errno " + LibC.errno());
    }
  }

  @Override
  public int receive(long address, int capacity) {
    int length = NONE;
    while (length == NONE) {
      length = tryReceive(address, capacity);
    }
    return length;
  }

  /** As {@link #receive}, but returns {@link #NONE} where read(2) would block. */
  int tryReceive(long address, int capacity) {
    while (true) {
      long bytes = LIBC.read(fd, address, capacity);
      if (bytes >= 0) {
        return (int) bytes;
      }
      int errno = LibC.errno();
      if (errno == Errno.EAGAIN.code()) {
        return NONE;
      }
      // ENOENT: the request was interrupted before this thread received it.
      if (errno == Errno.ENOENT.code() || errno == Errno.EINTR.code()) {
        continue;
      }
      if (errno != Errno.ENODEV.code()
          && errno != Errno.ECONNABORTED.code()
          && errno != Errno.EBADF.code()) {
        LOG.error("Cannot read requests from /dev/fuse (errno {}): the mount ends", errno);
      }
      return END;
    }
  }

  @Override
  public boolean send(long vectors, int count) {
    if (LIBC.writev(fd, vectors, count) >= 0) {
      return true;
    }
    int errno = LibC.errno();
    if (errno != Errno.ENOENT.code()
        && errno != Errno.ENODEV.code()
        && errno != Errno.ECONNABORTED.code()) {
      LOG.warn("The kernel refused a reply (errno {}); the request ends with an error", errno);
    }
    return false;
  }

  @Override
  public int tell(long address, int bytes) {
    return LIBC.write(fd, address, bytes) >= 0 ? 0 : LibC.errno();
  }

  @Override
  public int openBacking(int file) {
    long map = RawMemory.allocate(BACKING_MAP_BYTES);
    try {
      RawMemory.putLong(map, Integer.toUnsignedLong(file)); // little-endian
      RawMemory.putLong(map + Long.BYTES, 0);
      int id = LIBC.ioctl(fd, BACKING_OPEN, map);
      return id >= 0 ? id : -LibC.errno();
    } finally {
      RawMemory.free(map);
    }
  }

  @Override
  public void closeBacking(int id) {
    long argument = RawMemory.allocate(Integer.BYTES);
    try {
      RawMemory.putInt(argument, id);
      if (LIBC.ioctl(fd, BACKING_CLOSE, argument) < 0) {
        LOG.debug("The kernel has let go of file {} already (errno {})", id, LibC.errno());
      }
    } finally {
      RawMemory.free(argument);
    }
  }
}
