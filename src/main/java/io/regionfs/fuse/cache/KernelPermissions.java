package io.regionfs.fuse.cache;

import io.regionfs.model.Attributes;
import io.regionfs.model.InodeId;
import io.regionfs.posix.LibC;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Makes the kernel check a user against the mode, owner and group that another host has set.
 *
 * <p>The kernel discards the answer to GETATTR if a notice, a write or another answer has overtaken
 * it, and then checks what it had before. So before a user gets changed permissions, the node asks
 * its own mount until the kernel has them. Older answers cannot undo that. Only root can reach the
 * inode for this. Thread-safe. Source: fuse_permission and fuse_change_attributes in fs/fuse.
 */
public final class KernelPermissions {
  private static final int ATTEMPTS = 100;

  private final Function<InodeId, KernelCacheShard> shards;
  private final Runnable waiting;
  private final AtomicInteger inFlight = new AtomicInteger();
  private volatile @Nullable KernelInodes inodes;

  /**
   * @param waiting called when the calling thread begins to wait for other requests
   */
  KernelPermissions(Function<InodeId, KernelCacheShard> shards, Runnable waiting) {
    this.shards = shards;
    this.waiting = waiting;
  }

  /** A hash. Two that differ in only one of mode, owner and group never get the same. */
  static int of(Attributes inode) {
    return inode.mode() + 0x9E3779B1 * inode.uid() + 0x85EBCA6B * inode.gid();
  }

  /**
   * @param mounted null when the mount is being closed
   */
  void reachBy(@Nullable KernelInodes mounted) {
    inodes = LibC.INSTANCE.getuid() == 0 ? mounted : null;
  }

  /**
   * Called before the answer to GETATTR, with no lock held.
   *
   * @param checksUser whether a check of another user than root may follow
   */
  public void beforeAnswer(InodeId nodeId, Attributes answer, boolean checksUser) {
    KernelCacheShard shard = shards.apply(nodeId);
    KernelInodes mounted = inodes;
    if (!shard.tellPermissions(nodeId.value(), of(answer)) && checksUser && mounted != null) {
      inFlight.incrementAndGet();
      try {
        waiting.run();
        if (refresh(mounted, nodeId)) {
          shard.settlePermissions(nodeId.value(), of(answer));
        }
      } finally {
        inFlight.decrementAndGet();
      }
    }
  }

  /** Called before an answer that the kernel never discards: to SETATTR, or with a new inode. */
  public void onSet(InodeId nodeId, Attributes answer) {
    beforeAnswer(nodeId, answer, false);
    shards.apply(nodeId).settlePermissions(nodeId.value(), of(answer));
  }

  /** Returns false if the next request should try again. */
  private static boolean refresh(KernelInodes mounted, InodeId nodeId) {
    int inode = mounted.open(nodeId, List.of());
    if (inode < 0) {
      return true;
    }
    try {
      return KernelInodes.refresh(inode, ATTEMPTS, KernelInodes.Stat::hasRightsOf).isPresent();
    } finally {
      LibC.INSTANCE.close(inode);
    }
  }

  /** The number of threads that wait for the answers to other requests. */
  int inFlight() {
    return inFlight.get();
  }
}
