package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.threads.DaemonThreads;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the kernel fetch an inode's attributes now. This is for files in passthrough. The kernel
 * remembers of a file that it has no set-id bits or capabilities that a write must remove
 * (S_NOSEC). If the file gets some on another host, the kernel still writes it without looking for
 * them. No notice clears S_NOSEC; only new attributes do (Linux 6.18).
 *
 * <p>A GETATTR would not be enough. The kernel discards its answer if a write overtakes it, and a
 * file may be written all the time. So this class changes the attributes, as a program would, which
 * excludes writes. It sets the access time to the current time. The filesystem recognizes the
 * requests of this thread ({@link #isAsking}), changes nothing, and answers with the current
 * attributes.
 *
 * <p>The inode is opened by its file handle, which every FUSE inode has. If the kernel does not
 * know the inode, there is nothing to refresh. The work is done by a separate thread, because the
 * answer may have to wait for the thread that reports the change.
 *
 * <p>Source: fuse_change_attributes and fuse_do_setattr in fs/fuse, utimensat(2).
 */
public final class AttributeRefresh {
  private static final Logger LOG = LoggerFactory.getLogger(AttributeRefresh.class);
  private static final int TIMES_BYTES = 32;

  private final KernelInodes inodes;

  private final Set<InodeId> waiting = ConcurrentHashMap.newKeySet();
  private final Executor thread = DaemonThreads.pool(1, "fuse-refresh");

  /** The id of the thread that is refreshing an inode, or 0. */
  private volatile int asking;

  public AttributeRefresh(KernelInodes inodes) {
    this.inodes = inodes;
  }

  /** Refreshes the inode soon, in another thread. */
  public void refresh(InodeId inode) {
    if (waiting.add(inode)) {
      thread.execute(() -> run(inode));
    }
  }

  /**
   * Whether the request of this thread comes from this object, and so is not meant to change
   * anything.
   */
  public boolean isAsking(int thread) {
    return thread != 0 && thread == asking;
  }

  private void run(InodeId inode) {
    waiting.remove(inode);
    asking = LibC.INSTANCE.gettid();
    ask(inode);
    asking = 0;
  }

  private void ask(InodeId inode) {
    int file = inodes.openByHandle(inode);
    if (file < 0) {
      LOG.debug("inode {} is not refreshed: the kernel does not know it", inode);
      return;
    }
    long times = RawMemory.allocate(TIMES_BYTES);
    RawMemory.putLong(times, 0);
    RawMemory.putLong(times + 8, LibC.UTIME_NOW);
    RawMemory.putLong(times + 16, 0);
    RawMemory.putLong(times + 24, LibC.UTIME_OMIT);
    long result =
        SelfMountDescriptors.withText(
            new byte[0],
            empty ->
                inodes.descriptors.call(
                    Syscalls.UTIMENSAT, file, empty, times, LibC.AT_EMPTY_PATH));
    if (result != 0) {
      LOG.debug("inode {} has no attributes: errno {}", inode, -result);
    }
    RawMemory.free(times);
    inodes.descriptors.close(file);
  }
}
