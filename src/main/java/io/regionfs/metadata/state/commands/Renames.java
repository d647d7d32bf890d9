package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;

/** rename(2) and renameat2(2) with RENAME_NOREPLACE and RENAME_EXCHANGE. */
public final class Renames {
  static final int NOREPLACE = 1;
  public static final int EXCHANGE = 2;

  private final Inodes inodes;
  private final QuotaCommands quotas;

  public Renames(Inodes inodes, QuotaCommands quotas) {
    this.inodes = inodes;
    this.quotas = quotas;
  }

  /** A name before the command changes it. */
  private record Place(Directory directory, Entry entry, Inode inode) {}

  public Reply rename(Rename rename, CommandTime now) {
    int flags = rename.getFlags();
    if ((flags & ~(NOREPLACE | EXCHANGE)) != 0 || flags == (NOREPLACE | EXCHANGE)) {
      throw new RefusedException(Errno.EINVAL, "rename flags " + flags);
    }
    Inodes.checkName(rename.getOldName());
    Inodes.checkName(rename.getNewName());
    Directory from = inodes.directory(rename.getOldParent());
    Directory to = inodes.directory(rename.getNewParent());
    Entry old = from.find(rename.getOldName());
    Entry present = to.find(rename.getNewName());
    if (old == null) {
      return FixedReplies.NO_SUCH_NAME;
    }
    Place source = new Place(from, old, inodes.of(old));
    checkNotBelowItself(source.inode, to);
    if (present == null && flags == EXCHANGE) {
      return FixedReplies.NO_SUCH_NAME;
    }
    if (present == null) {
      quotas.moves(source.inode, from, to);
      move(source, to, now);
      inodes.enter(to, rename.getNewName(), source.inode);
      return FixedReplies.NOTHING_REMOVED;
    }
    Place target = new Place(to, present, inodes.of(present));
    return flags == EXCHANGE ? exchange(source, target, now) : replace(source, target, flags, now);
  }

  private void checkNotBelowItself(Inode moved, Directory to) {
    if (moved.isDirectory() && inodes.isWithin(to, moved)) {
      throw new RefusedException(Errno.EINVAL, "a directory cannot move below itself");
    }
  }

  private static void checkReplaceable(Inode moved, Inode replaced) {
    if (replaced instanceof Directory directory) {
      if (!moved.isDirectory()) {
        throw new RefusedException(Errno.EISDIR, "the new name is a directory");
      }
      if (!directory.isEmpty()) {
        throw new RefusedException(
            Errno.ENOTEMPTY, "the new name is a directory that is not empty");
      }
    } else if (moved.isDirectory()) {
      throw new RefusedException(Errno.ENOTDIR, "the new name is no directory");
    }
  }

  /**
   * Removes the inode's old name. If it is a directory, its ".." refers to the new parent
   * afterwards.
   */
  private void move(Place source, Directory to, CommandTime now) {
    inodes.strike(source.directory, source.entry);
    inodes.touch(to);
    inodes.touch(source.inode);
    reparent(source.inode, source.directory, to);
    source.directory.modified(now);
    to.modified(now);
    source.inode.changed(now);
  }

  private static void reparent(Inode moved, Directory from, Directory to) {
    if (moved instanceof Directory directory) {
      from.links--;
      to.links++;
      directory.parent = to.id;
    }
  }

  /** Replaces an existing name. Its entry keeps its cookie and refers to the moved inode. */
  private Reply replace(Place source, Place target, int flags, CommandTime now) {
    if (flags == NOREPLACE) {
      throw new RefusedException(Errno.EEXIST, "the new name exists");
    }
    if (source.inode.id == target.inode.id) {
      return FixedReplies.NOTHING_REMOVED;
    }
    checkReplaceable(source.inode, target.inode);
    quotas.moves(source.inode, source.directory, target.directory);
    move(source, target.directory, now);
    inodes.replace(target.directory, target.entry, source.inode);
    return FixedReplies.removal(inodes.unlinked(target.inode, target.directory, now));
  }

  private Reply exchange(Place source, Place target, CommandTime now) {
    checkNotBelowItself(target.inode, source.directory);
    if (source.inode.id == target.inode.id) {
      return FixedReplies.NOTHING_REMOVED;
    }
    quotas.exchange(source.inode, source.directory, target.inode, target.directory);
    inodes.touch(source.inode);
    inodes.touch(target.inode);
    inodes.replace(source.directory, source.entry, target.inode);
    inodes.replace(target.directory, target.entry, source.inode);
    reparent(source.inode, source.directory, target.directory);
    reparent(target.inode, target.directory, source.directory);
    source.directory.modified(now);
    target.directory.modified(now);
    source.inode.changed(now);
    target.inode.changed(now);
    return FixedReplies.NOTHING_REMOVED;
  }
}
