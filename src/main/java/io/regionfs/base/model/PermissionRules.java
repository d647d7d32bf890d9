package io.regionfs.base.model;

import static io.regionfs.base.model.InodePermissions.EXECUTE;
import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;

import io.regionfs.base.model.AttributeChange.TimeChange;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What somebody may do with names and attributes, as Linux decides it for its own filesystems.
 * Every method throws {@link FsException} with EACCES or EPERM for what is not permitted. Whether
 * the change is possible at all is not checked here. Source: fs/namei.c, fs/attr.c, fs/xattr.c,
 * security/commoncap.c.
 */
public final class PermissionRules {
  private static final int STICKY = 01000;
  private static final int SET_USER_ID = 04000;
  private static final int SET_GROUP_ID = 02000;
  private static final int GROUP_MAY_EXECUTE = 010;
  private static final int RENAME_NOREPLACE = 1;
  private static final int RENAME_EXCHANGE = 2;

  /** Attributes of a directory that decide whether files below it go, with its owner's rights. */
  private static final Set<String> REMOVING_FILES =
      Set.of("regionfs.evict", "regionfs.ttl", "regionfs.pinned");

  private final Inodes inodes;
  private final Credentials who;

  /** Finds what is to be changed. */
  public interface Inodes {
    /** ENOENT if there is none. */
    InodePermissions get(InodeId inode);

    /** Null if the directory has no such name. */
    @Nullable InodePermissions named(InodeId directory, Name name);
  }

  public PermissionRules(Inodes inodes, Credentials who) {
    this.inodes = inodes;
    this.who = who;
  }

  private FsException refusal(Errno errno, String action, InodePermissions inode) {
    return new FsException(
        errno,
        "user " + Integer.toUnsignedString(who.uid()) + " may not " + action + " " + inode.inode());
  }

  /**
   * @param wanted a sum of the constants of {@link InodePermissions}
   */
  public void access(InodeId inode, int wanted) {
    access(inodes.get(inode), wanted);
  }

  private void access(InodePermissions inode, int wanted) {
    if (!inode.permits(who, wanted)) {
      throw refusal(Errno.EACCES, wanted == READ ? "read" : "use or change", inode);
    }
  }

  private void owned(InodePermissions inode) {
    if (!inode.isOwnedBy(who)) {
      throw refusal(Errno.EPERM, "do what only the owner may do with", inode);
    }
  }

  /**
   * A new name for a new inode or for an existing one.
   *
   * @param device of a new device: its numbers; 0 is that of a whiteout
   */
  public void add(InodeId directory, FileType type, int device) {
    InodePermissions parent = inodes.get(directory);
    access(parent, WRITE | EXECUTE);
    boolean isDevice =
        type == FileType.BLOCK_DEVICE || (type == FileType.CHARACTER_DEVICE && device != 0);
    if (isDevice && !who.hasEverywhere(Credentials.MKNOD)) {
      throw refusal(Errno.EPERM, "make a device in", parent);
    }
  }

  /** The owner and the group that a new inode is asked to have. */
  public void own(int uid, int gid) {
    if (uid != who.uid() || gid != who.gid()) {
      throw new FsException(Errno.EPERM, "a new inode belongs to whoever makes it");
    }
  }

  /** What fs.protected_hardlinks demands of the inode that gets another name. */
  public void protectedHardLink(InodeId linked) {
    InodePermissions inode = inodes.get(linked);
    int setGroupId = SET_GROUP_ID | GROUP_MAY_EXECUTE;
    boolean safe =
        inode.type() == FileType.FILE
            && (inode.mode() & SET_USER_ID) == 0
            && (inode.mode() & setGroupId) != setGroupId
            && inode.permits(who, READ | WRITE);
    if (!safe && !inode.isOwnedBy(who)) {
      throw refusal(Errno.EPERM, "link", inode);
    }
  }

  /** unlink and rmdir. */
  public void remove(InodeId directory, Name name) {
    InodePermissions removed = inodes.named(directory, name);
    if (removed != null) {
      remove(inodes.get(directory), removed);
    }
  }

  private void remove(InodePermissions directory, InodePermissions removed) {
    access(directory, WRITE | EXECUTE);
    if ((directory.mode() & STICKY) != 0
        && removed.uid() != who.uid()
        && directory.uid() != who.uid()
        && !removed.isSubjectTo(who, Credentials.FOWNER)) {
      throw refusal(Errno.EPERM, "remove from a sticky directory", removed);
    }
  }

  /**
   * @param flags as of renameat2(2)
   */
  public void rename(InodeId from, Name oldName, InodeId to, Name newName, int flags) {
    InodePermissions moved = inodes.named(from, oldName);
    InodePermissions present = inodes.named(to, newName);
    boolean impossible = present == null ? flags == RENAME_EXCHANGE : flags == RENAME_NOREPLACE;
    if (moved == null || impossible || (present != null && isSame(moved, present))) {
      return;
    }
    InodePermissions source = inodes.get(from);
    InodePermissions target = inodes.get(to);
    access(source, EXECUTE);
    access(target, EXECUTE);
    remove(source, moved);
    if (present == null) {
      access(target, WRITE | EXECUTE);
    } else {
      remove(target, present);
    }
    if (!from.equals(to)) {
      changeParent(moved);
      if (present != null && flags == RENAME_EXCHANGE) {
        changeParent(present);
      }
    }
  }

  private static boolean isSame(InodePermissions one, InodePermissions other) {
    return one.inode().equals(other.inode());
  }

  /** The ".." of a directory changes. */
  private void changeParent(InodePermissions moved) {
    if (moved.type() == FileType.DIRECTORY) {
      access(moved, WRITE);
    }
  }

  /** chmod, chown, utimens and truncate. To remove privileges of a file needs no permission. */
  public void change(InodeId id, AttributeChange change) {
    InodePermissions inode = inodes.get(id);
    if (change.size() != null) {
      access(inode, WRITE);
    }
    Integer uid = change.uid();
    Integer gid = change.gid();
    boolean owner = inode.uid() == who.uid();
    boolean gives =
        (uid != null && !(owner && uid == inode.uid()))
            || (gid != null && !(owner && (gid == inode.gid() || who.isIn(gid))));
    if (gives && !inode.isSubjectTo(who, Credentials.CHOWN)) {
      throw refusal(Errno.EPERM, "give away", inode);
    }
    if (change.mode() != null) {
      owned(inode);
    }
    TimeChange atime = change.atime();
    TimeChange mtime = change.mtime();
    if (change.touches()) {
      if (!inode.isOwnedBy(who)) {
        access(inode, WRITE);
      }
    } else if (atime != null || mtime != null) {
      owned(inode);
    }
  }

  /** To remove capabilities of a file needs no permission, because every write does that. */
  public void removeXattr(InodeId inode, String name) {
    if (!name.equals("security.capability")) {
      setXattr(inode, name);
    }
  }

  public void setXattr(InodeId id, String name) {
    InodePermissions inode = inodes.get(id);
    if (name.startsWith("system.") || name.equals("security.selinux")) {
      owned(inode);
    } else if (name.startsWith("trusted.") || name.startsWith("security.")) {
      administered(inode, name);
    } else {
      if (inode.type() == FileType.DIRECTORY
          && ((inode.mode() & STICKY) != 0 || REMOVING_FILES.contains(name))) {
        owned(inode);
      }
      access(inode, WRITE);
    }
  }

  private void administered(InodePermissions inode, String name) {
    boolean permitted =
        name.equals("security.capability")
            ? inode.isSubjectTo(who, Credentials.SETFCAP)
            : who.hasEverywhere(Credentials.SYS_ADMIN)
                || (name.startsWith("security.") && who.hasEverywhere(Credentials.MAC_ADMIN));
    if (!permitted) {
      throw refusal(Errno.EPERM, "set " + name + " of", inode);
    }
  }
}
