package io.regionfs.fs.fuse.cache.notices;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Header;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Raises the size that the kernel knows of a file. FUSE has no message for that alone, but
 * FUSE_NOTIFY_STORE of the file's last byte does it, before it copies the byte. The byte must not
 * reach the page, where a program may have stored a newer one. So it lies in memory that cannot be
 * read, and the message ends with EFAULT. {@code PageCacheIT} checks that kernels behave so.
 *
 * <p>Thread-safe. Source: fuse_notify_store and fuse_write_update_attr in fs/fuse.
 */
public final class SizeNotices implements AutoCloseable {
  private static final int STORE = 4;
  private static final int PROT_NONE = 0;

  /** A multiple of every page size. */
  private static final long HALF = 64 << 10;

  /** Offsets in the message, with struct fuse_notify_store_out. */
  private static final int INODE = Header.BYTES;

  private static final int OFFSET = INODE + 8;
  private static final int LENGTH = OFFSET + 8;
  private static final int DATA = LENGTH + 8;

  /** Mappings that no thread uses. Only the first half of each is accessible. */
  private final Queue<Long> free = new ConcurrentLinkedQueue<>();

  /** Returns whether the kernel knows the inode. */
  public boolean send(FuseChannel channel, long inode, long size) {
    Long known = free.poll();
    long mapping = known == null ? map() : known;
    try {
      long message = mapping + HALF - DATA;

      RawMemory.putLong(message + INODE, inode);
      RawMemory.putLong(message + OFFSET, size - 1);
      RawMemory.putLong(message + LENGTH, 1);
      int errno = KernelNotifier.write(channel, message, STORE, DATA + 1);
      KernelNotifier.check(STORE, errno == Errno.EFAULT.code() ? 0 : errno);
      return errno == Errno.EFAULT.code();
    } finally {
      free.add(mapping);
    }
  }

  private static long map() {
    int anonymous = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS;
    int usable = LibC.PROT_READ | LibC.PROT_WRITE;
    long mapping = LibC.INSTANCE.mmap(0, 2 * HALF, PROT_NONE, anonymous, -1, 0);
    if (mapping == -1
        || LibC.INSTANCE.mmap(mapping, HALF, usable, anonymous | LibC.MAP_FIXED, -1, 0) == -1) {
      throw new IllegalStateException("no memory for a message: errno " + LibC.errno());
    }
    return mapping;
  }

  @Override
  public void close() {
    for (Long mapping = free.poll(); mapping != null; mapping = free.poll()) {
      LibC.INSTANCE.munmap(mapping, 2 * HALF);
    }
  }
}
