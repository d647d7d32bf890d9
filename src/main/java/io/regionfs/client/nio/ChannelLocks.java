package io.regionfs.client.nio;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.LockRequest.Kind;
import io.regionfs.fs.OpenFile;
import java.nio.channels.FileLock;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The locks of one channel, and the threads that wait for one. */
final class ChannelLocks {
  private final LockTable table;
  private final InodeId inode;
  private final OpenFile file;
  private final long owner;
  private final int process;

  @GuardedBy("this")
  private final Set<Thread> waiting = new HashSet<>();

  @GuardedBy("this")
  private boolean closed;

  ChannelLocks(LockTable table, FileOpening.Opened opened, int process) {
    this.table = table;
    this.inode = opened.inode();
    this.file = opened.file();
    this.owner = table.newOwner();
    this.process = process;
  }

  long owner() {
    return owner;
  }

  /**
   * Null if another host or program has a conflicting lock, and {@code wait} is false. EINTR if the
   * thread was interrupted, or the channel closed.
   */
  @Nullable FileLock take(ClusterFileLock lock, boolean wait) {
    table.add(inode, lock);
    boolean taken = false;
    try {
      if (wait) {
        await(request(lock, lock.isShared() ? Kind.SHARED : Kind.EXCLUSIVE));
      } else {
        file.lock(request(lock, lock.isShared() ? Kind.SHARED : Kind.EXCLUSIVE), false);
      }
      taken = true;
      return lock;
    } catch (FsException e) {
      if (e.errno() == Errno.EAGAIN && !wait) {
        return null;
      }
      throw e;
    } finally {
      if (!taken) {
        table.remove(inode, lock);
      }
    }
  }

  private void await(LockRequest request) {
    Thread thread = Thread.currentThread();
    synchronized (this) {
      if (closed) {
        throw new FsException(Errno.EINTR, "the channel is closed");
      }
      waiting.add(thread);
    }
    try {
      file.lock(request, true);
    } finally {
      synchronized (this) {
        if (!waiting.remove(thread)) {
          var _ = Thread.interrupted(); // by endWaits
        }
      }
    }
  }

  /** Ends all waits. No new one can begin. */
  synchronized void endWaits() {
    closed = true;
    waiting.forEach(Thread::interrupt);
    waiting.clear();
  }

  void release(ClusterFileLock lock) {
    file.lock(request(lock, Kind.UNLOCK), false);
    table.remove(inode, lock);
  }

  /** For the end of the channel, which ends its locks at the service too. */
  void forgetAll(ClusterFileChannel channel) {
    table.removeAll(inode, channel);
  }

  /** A size of 0 means all bytes from the position on, as in fcntl(2). */
  private LockRequest request(ClusterFileLock lock, Kind kind) {
    long last =
        lock.size() == 0 || lock.size() == Long.MAX_VALUE
            ? Long.MAX_VALUE
            : lock.position() + lock.size() - 1;
    return new LockRequest(owner, false, kind, lock.position(), last, process);
  }
}
