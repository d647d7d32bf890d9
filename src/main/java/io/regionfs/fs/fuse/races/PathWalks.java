package io.regionfs.fs.fuse.races;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import java.util.Collections;
import java.util.List;

/**
 * Holds a path walk back until the kernel has no outdated name in the directory that it enters, and
 * reports which requests may hold the lock of a directory. See {@link KernelCaches#checkNames}.
 */
public record PathWalks(KernelCaches caches) {

  /** Returns the inodes that {@link #leave} needs, because the reply may overwrite the request. */
  public List<InodeId> enter(int opcode, Request in) {
    if (opcode == Opcode.GETATTR) {
      caches.checkNames(in.nodeId(), in.thread());
    }
    List<InodeId> locked = lockedBy(opcode, in);
    for (InodeId inode : locked) {
      caches.onLocked(inode);
    }
    return locked;
  }

  public void leave(List<InodeId> locked) {
    for (InodeId inode : locked) {
      caches.onUnlocked(inode);
    }
  }

  private static List<InodeId> lockedBy(int opcode, Request in) {
    if (opcode == Opcode.RENAME || opcode == Opcode.RENAME2) {
      return List.of(in.nodeId(), in.nodeId(Rename.NEW_PARENT));
    }
    return locksItsInode(opcode) ? List.of(in.nodeId()) : Collections.emptyList();
  }

  private static boolean locksItsInode(int opcode) {
    return switch (opcode) {
      case Opcode.LOOKUP, Opcode.READDIR, Opcode.READDIRPLUS, Opcode.FSYNCDIR -> true;
      case Opcode.CREATE, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK, Opcode.LINK -> true;
      case Opcode.UNLINK, Opcode.RMDIR, Opcode.SETATTR, Opcode.SETXATTR, Opcode.REMOVEXATTR -> true;
      default -> false;
    };
  }
}
