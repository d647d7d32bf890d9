package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.Acl;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.metadata.state.records.StoredLayouts;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.RemoveXattr;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.SetXattr;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Carries out changes of one inode's attributes, extended attributes and ACLs. ACLs are stored as
 * extended attributes, with two rules: the access ACL and the mode always agree, and an access ACL
 * that says no more than the mode is not stored.
 */
public final class InodeCommands {
  private static final int SET_GROUP_ID = 02000;
  private static final int PERMISSIONS = 0777;

  private static final ByteString HOME = ByteString.copyFromUtf8(Metadata.HOME);

  private final Inodes inodes;
  private final LayoutCommands layouts;
  private final Seals seals;

  public InodeCommands(Inodes inodes, LayoutCommands layouts, Seals seals) {
    this.seals = seals;
    this.layouts = layouts;
    this.inodes = inodes;
  }

  public Reply setAttributes(SetAttributes change, CommandTime now) {
    Inode inode = inodes.get(change.getInode());
    if (change.hasUid() && change.getUid() != inode.uid) {
      inodes.quotas().checkOwner(inode, change.getUid());
      inodes.quotas().ownerChanges(inode, change.getUid());
    }
    inodes.touch(inode);
    inode.change(change, now);
    if (change.getKillCapability() && inode.hasCapability()) {
      drop(inode, Inode.CAPABILITY);
    }
    if (change.hasMode() || change.hasGid()) {
      inodes.mayHaveGivenPrivileges(inode);
    }
    ByteString acl = xattrs(inode).get(Acl.ACCESS);
    if (change.hasMode() && acl != null) {
      put(inode, Acl.ACCESS, Acl.parse(acl).withMode(inode.mode()).value());
    }
    return FixedReplies.attributes(inode);
  }

  private static Xattrs xattrs(Inode inode) {
    return inode.xattrs == null ? Xattrs.NONE : inode.xattrs;
  }

  private void put(Inode inode, ByteString name, ByteString value) {
    put(inode, name, value, 0, Xattrs.MAX_TOTAL_BYTES);
  }

  private void put(Inode inode, ByteString name, ByteString value, int flags, int limit) {
    int hidden = StoredLayouts.hiddenBytes(inode);
    inodes.setXattrs(inode, xattrs(inode).with(name, inodes.shared(value), flags, limit, hidden));
  }

  /**
   * The limit for the names and values of an inode. Commands that the first release wrote to the
   * log have its smaller limit, so that applying them again gives the same result.
   */
  private static int limit(SetXattr set) {
    return set.getLarge() ? Xattrs.MAX_TOTAL_BYTES : Xattrs.FIRST_MAX_TOTAL_BYTES;
  }

  public Reply setXattr(SetXattr set, CommandTime now) {
    Inode inode = inodes.get(set.getInode());
    if (Acl.isName(set.getName())) {
      return setAcl(inode, set, now);
    }
    if (set.getName().equals(Seals.NAME)) {
      return seal(inode, now);
    }
    put(inode, inodes.shared(set.getName()), set.getValue(), set.getFlags(), limit(set));
    layouts.followXattrs(inode);
    new CachedFileMarks(inodes).onChanged(inode, set.getName());
    inode.changed(now);
    inodes.mayHaveGivenPrivileges(inode);
    return FixedReplies.DONE;
  }

  private Reply seal(Inode inode, CommandTime now) {
    seals.seal(inode);
    inodes.touch(inode);
    inode.changed(now);
    return FixedReplies.DONE;
  }

  private Reply setAcl(Inode inode, SetXattr set, CommandTime now) {
    checkHasAcl(inode);
    Acl acl = Acl.parse(set.getValue());
    if (set.getName().equals(Acl.DEFAULT)) {
      if (!inode.isDirectory()) {
        throw new RefusedException(Errno.EACCES, "a default ACL for what is no directory");
      }
      put(inode, Acl.DEFAULT, acl.value(), 0, limit(set));
    } else {
      if (acl.isMode()) {
        drop(inode, Acl.ACCESS);
      } else {
        put(inode, Acl.ACCESS, acl.value(), 0, limit(set));
      }
      int mode = acl.mode(inode.mode());
      boolean clears = (set.getFlags() & Metadata.ACL_KILL_SETGID) != 0;
      inode.setMode(clears ? mode & ~SET_GROUP_ID : mode);
    }
    inode.changed(now);
    return FixedReplies.DONE;
  }

  private static void checkHasAcl(Inode inode) {
    if (inode.type() == FileType.FILE_TYPE_SYMLINK) {
      throw new RefusedException(Errno.EOPNOTSUPP, "an ACL for a symlink");
    }
  }

  /** Removes the attribute if the inode has it. The caller must change the inode afterwards. */
  private void drop(Inode inode, ByteString name) {
    inodes.touch(inode);
    if (xattrs(inode).get(name) != null) {
      inodes.setXattrs(inode, xattrs(inode).without(name));
    }
  }

  /** As in Linux, removing an ACL that does not exist is no error, and the mode stays. */
  public Reply removeXattr(RemoveXattr remove, CommandTime now) {
    Inode inode = inodes.get(remove.getInode());
    if (remove.getName().equals(Seals.NAME)) {
      Seals.checkRemovable(inode);
    }
    if (Acl.isName(remove.getName())) {
      checkHasAcl(inode);
      drop(inode, remove.getName());
    } else {
      inodes.setXattrs(inode, xattrs(inode).without(remove.getName()));
      layouts.followXattrs(inode);
      new CachedFileMarks(inodes).onChanged(inode, remove.getName());
    }
    inode.changed(now);
    return FixedReplies.DONE;
  }

  /** The default ACL that a new inode in this directory inherits, or null. */
  private static @Nullable ByteString inherited(Directory parent, Create create) {
    return create.getType() == FileType.FILE_TYPE_SYMLINK ? null : xattrs(parent).get(Acl.DEFAULT);
  }

  /** The mode of a new inode. The umask applies only if the directory has no default ACL. */
  static int modeOfNew(Directory parent, Create create) {
    ByteString inherited = inherited(parent, create);
    int mode = create.getMode();
    return inherited == null
        ? mode & ~(create.getUmask() & PERMISSIONS)
        : Acl.parse(inherited).forNew(mode).mode(mode);
  }

  /** The attribute by which homes are chosen for files in this directory; empty if it has none. */
  static ByteString homeOfNew(Directory parent) {
    ByteString home = xattrs(parent).get(HOME);
    return home == null ? ByteString.EMPTY : home;
  }

  /**
   * Gives a new inode the ACLs, the word size and the number of copies that it inherits, and a
   * directory also what it says of new files.
   */
  void inherit(Directory parent, Create create, Inode made) {
    seals.inherit(parent, made);
    ByteString home = homeOfNew(parent);
    if (made.isDirectory() && !home.isEmpty()) {
      put(made, HOME, home);
    }
    ByteString stripe = PlacementXattrs.stripe(parent);
    if (made.isDirectory() && !stripe.isEmpty()) {
      put(made, PlacementXattrs.STRIPE, stripe);
    }
    for (ByteString name : List.of(PlacementXattrs.WORD, PlacementXattrs.WRITE_BEHIND)) {
      ByteString value = PlacementXattrs.value(parent, name);
      if (!value.isEmpty() && (made.isDirectory() || made.type() == FileType.FILE_TYPE_FILE)) {
        put(made, name, value);
      }
    }
    ByteString copies = PlacementXattrs.replicas(parent);
    if (!copies.isEmpty() && (made.isDirectory() || made.type() == FileType.FILE_TYPE_FILE)) {
      put(made, PlacementXattrs.REPLICAS, copies);
    } else if (copies.isEmpty() && made.type() == FileType.FILE_TYPE_FILE) {
      ByteString asked = PlacementXattrs.askedFor(create);
      if (!asked.isEmpty()) {
        put(made, PlacementXattrs.REPLICAS, asked);
      }
    }
    ByteString inherited = inherited(parent, create);
    if (inherited == null) {
      return;
    }
    Acl acl = Acl.parse(inherited).forNew(create.getMode());
    if (!acl.isMode()) {
      put(made, Acl.ACCESS, acl.value());
    }
    if (made.isDirectory()) {
      put(made, Acl.DEFAULT, inherited);
    }
  }
}
