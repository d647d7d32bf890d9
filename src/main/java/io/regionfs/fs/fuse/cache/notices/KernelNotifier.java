package io.regionfs.fs.fuse.cache.notices;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Header;
import io.regionfs.fs.fuse.protocol.ReplyLayout.InvalidEntry;
import io.regionfs.fs.fuse.protocol.ReplyLayout.InvalidInode;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the kernel drop cached names, attributes and ACLs. The kernel has dropped them when a
 * method returns. Thread-safe.
 */
public final class KernelNotifier implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(KernelNotifier.class);
  static final int INVAL_INODE = 2;
  private static final int INVAL_ENTRY = 3;

  private final FuseChannel channel;

  @GuardedBy("this")
  private boolean closed;

  /**
   * @param channel the caller closes it, after this object
   */
  public KernelNotifier(FuseChannel channel) {
    this.channel = channel;
  }

  /**
   * Makes the kernel drop the attributes and ACLs of an inode, if it has cached them. It also does
   * not cache the answer to a request that is in progress, because the version of the attributes
   * has changed since the request began. This waits for no lock of an inode.
   *
   * @return false if the kernel does not know the inode
   */
  public synchronized boolean dropAttributes(long inode) {
    return closed || invalidate(channel, inode, -1, 0);
  }

  /** Also drops pages, unless the offset is negative. See {@link PageInvalidator} for that wait. */
  @CanIgnoreReturnValue
  public static boolean invalidate(FuseChannel channel, long inode, long offset, long length) {
    long notice = RawMemory.allocate(InvalidInode.END);
    try {
      RawMemory.putLong(notice + InvalidInode.INODE, inode);
      RawMemory.putLong(notice + InvalidInode.OFFSET, offset);
      RawMemory.putLong(notice + InvalidInode.LENGTH, offset + length < 0 ? 0 : length); // 0: all
      int errno = write(channel, notice, INVAL_INODE, InvalidInode.END);
      check(INVAL_INODE, errno);
      return errno != Errno.ENOENT.code();
    } finally {
      RawMemory.free(notice);
    }
  }

  /**
   * Makes the kernel drop one name, present or absent. This waits for the lock of the directory, so
   * the caller holds no lock and serves no request. It must return before the channel is closed.
   *
   * @param expireOnly the kernel looks the name up again before it uses it. Otherwise the kernel
   *     takes it for removed, and detaches what is mounted below it.
   */
  public void dropName(long directory, Name name, boolean expireOnly) {
    int bytes = InvalidEntry.NAME + name.length() + 1;
    long notice = RawMemory.allocate(bytes);
    try {
      RawMemory.putLong(notice + InvalidEntry.PARENT, directory);
      RawMemory.putInt(notice + InvalidEntry.NAME_LENGTH, name.length());
      RawMemory.putInt(notice + InvalidEntry.FLAGS, expireOnly ? InvalidEntry.EXPIRE_ONLY : 0);
      RawMemory.put(notice + InvalidEntry.NAME, name.bytes(), 0, name.length());
      RawMemory.putByte(notice + bytes - 1, (byte) 0);
      check(INVAL_ENTRY, write(channel, notice, INVAL_ENTRY, bytes));
    } finally {
      RawMemory.free(notice);
    }
  }

  static int write(FuseChannel channel, long notice, int code, int bytes) {
    RawMemory.putInt(notice + Header.LENGTH, bytes);
    RawMemory.putInt(notice + Header.ERROR, code);
    RawMemory.putLong(notice + Header.UNIQUE, 0);
    return channel.tell(notice, bytes);
  }

  /**
   * Logs an error if the kernel refused a notice, unless it does not know the inode or the mount is
   * gone.
   */
  static void check(int code, int errno) {
    if (errno == 0 || errno == Errno.ENOENT.code()) {
      return; // the kernel need not know the inode
    }
    if (Stream.of(Errno.EBADF, Errno.ENODEV, Errno.ECONNABORTED, Errno.ENOTCONN)
        .anyMatch(gone -> gone.code() == errno)) {
      LOG.debug("The mount is gone: {}", errno);
    } else {
      LOG.error("The kernel refused notice {} (errno {}): it may show old state", code, errno);
    }
  }

  /** No message is sent after this. */
  @Override
  public synchronized void close() {
    closed = true;
  }
}
