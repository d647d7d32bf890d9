package io.regionfs.fs.fuse.cache;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.cache.own.KernelInodes;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import java.time.Duration;
import java.util.function.Function;

/**
 * Makes the kernel check a user against the mode, owner and group that another host has set.
 *
 * <p>The kernel discards the answer to GETATTR if a notice, a write or another answer has overtaken
 * it, and then checks what it had before. So before a user gets changed permissions, the node asks
 * its own mount until the kernel has them. Older answers cannot undo that. Thread-safe. Source:
 * fuse_permission and fuse_change_attributes in fs/fuse.
 */
public final class KernelPermissions {
  private static final int ATTEMPTS = 100;
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  // The note of an inode has its latest permissions, and which of them the kernel has taken.
  private static final long OTHERS_BITS = 077;
  private static final long TAKEN_FOR_OWNER = 1L << 12;
  private static final long TAKEN_FOR_ALL = 1L << 13;
  private static final long TAKEN = TAKEN_FOR_OWNER | TAKEN_FOR_ALL;
  private static final int IDS_SHIFT = 14;

  private final Function<InodeId, KernelCacheShard> shards;
  private final Runnable waiting;
  private final SelfMountCalls calls;

  /**
   * @param waiting called when the calling thread begins to wait for other requests
   */
  KernelPermissions(
      Function<InodeId, KernelCacheShard> shards, SelfMountCalls calls, Runnable waiting) {
    this.calls = calls;
    this.shards = shards;
    this.waiting = waiting;
  }

  /** The mode, and a hash of the ids that changes whenever only one of them does. */
  private static long of(Attributes inode) {
    return inode.mode() | (0x9E3779B1L * inode.uid() + 0x85EBCA6BL * inode.gid()) << IDS_SHIFT;
  }

  /** Called before an answer with attributes that no check of a user relies on. */
  public void beforeAnswer(InodeId nodeId, Attributes answer) {
    var _ = tell(nodeId, of(answer));
  }

  /** Called before the answer to GETATTR, with no lock held. */
  public void beforeCheck(InodeId nodeId, Attributes answer, Caller caller) {
    long needed = caller.uid() == answer.uid() ? TAKEN_FOR_OWNER : TAKEN_FOR_ALL;
    if ((tell(nodeId, of(answer)) & needed) == 0 && !calls.includes(caller.pid())) {
      var refreshed = calls.start(mounted -> refresh(open(mounted, nodeId, answer.type())));
      waiting.run();
      if (SelfMountCalls.await(refreshed, PATIENCE)) {
        onTaken(nodeId, of(answer));
      }
    }
  }

  /** Called before an answer that the kernel never discards: to SETATTR, or with a new inode. */
  public void onSet(InodeId nodeId, Attributes answer) {
    long _ = shards.apply(nodeId).updateNote(nodeId.value(), note -> of(answer) | TAKEN);
  }

  private long tell(InodeId nodeId, long permissions) {
    return shards.apply(nodeId).updateNote(nodeId.value(), note -> told(note, permissions));
  }

  private static long told(long note, long permissions) {
    long changed = (note & ~TAKEN) ^ permissions;
    long kept = changed == 0 ? TAKEN : (changed & ~OTHERS_BITS) == 0 ? TAKEN_FOR_OWNER : 0;
    return permissions | (note & kept);
  }

  /** The kernel has them, unless it has been told others since. */
  private void onTaken(InodeId nodeId, long permissions) {
    long _ =
        shards
            .apply(nodeId)
            .updateNote(
                nodeId.value(), note -> (note & ~TAKEN) == permissions ? note | TAKEN : note);
  }

  private int open(KernelInodes mounted, InodeId nodeId, FileType type) {
    return switch (type) {
      case DIRECTORY -> calls.openDirectory(mounted, nodeId);
      case FILE -> mounted.openFile(nodeId);
      default -> mounted.openByHandle(nodeId);
    };
  }

  /** Closes the descriptor. Returns false if the next request should try again. */
  private boolean refresh(int inode) {
    if (inode < 0) {
      return true;
    }
    try {
      return calls
          .descriptors
          .refresh(inode, ATTEMPTS, SelfMountDescriptors.Stat::hasRightsOf)
          .isPresent();
    } finally {
      calls.descriptors.close(inode);
    }
  }
}
