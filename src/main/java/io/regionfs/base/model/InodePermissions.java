package io.regionfs.base.model;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Supplier;

/**
 * The owner, mode and ACL of an inode, and the check of who may read, write and execute it. The
 * result is that of Linux for its own filesystems. Source: generic_permission() in fs/namei.c,
 * fs/posix_acl.c, linux/posix_acl_xattr.h.
 *
 * @param acl gives the access ACL as the value of its extended attribute; empty if there is none
 */
public record InodePermissions(
    InodeId inode, FileType type, int mode, int uid, int gid, Supplier<byte[]> acl) {
  public static final int READ = 4;
  public static final int WRITE = 2;
  public static final int EXECUTE = 1;

  private static final int GROUP_BITS = 070;
  private static final int ANY_EXECUTE = 0111;

  private static final int ACL_HEADER_BYTES = 4;
  private static final int ACL_ENTRY_BYTES = 8;
  private static final int NAMED_USER = 2;
  private static final int GROUP = 4;
  private static final int NAMED_GROUP = 8;
  private static final int MASK = 16;

  public InodePermissions(Attributes attributes, Supplier<byte[]> acl) {
    this(
        attributes.inode(),
        attributes.type(),
        attributes.mode(),
        attributes.uid(),
        attributes.gid(),
        acl);
  }

  /**
   * If the credentials are not complete, the result is true only if it is so with any groups.
   *
   * @param wanted a sum of {@link #READ}, {@link #WRITE} and {@link #EXECUTE}
   */
  public boolean permits(Credentials who, int wanted) {
    return permitsWithoutCapabilities(who, wanted) || isOverridden(who, wanted);
  }

  private boolean permitsWithoutCapabilities(Credentials who, int wanted) {
    if (uid == who.uid()) {
      return permits(mode >> 6, wanted);
    }
    // An ACL whose mask is empty does not count.
    byte[] list = (mode & GROUP_BITS) == 0 ? new byte[0] : acl.get();
    if (list.length > 0) {
      return permits(ByteBuffer.wrap(list).order(ByteOrder.LITTLE_ENDIAN), who, wanted);
    }
    if (who.isIn(gid)) {
      return permits(mode >> 3, wanted);
    }
    return permits(who.mayBeIn(gid) ? mode & mode >> 3 : mode, wanted);
  }

  private static boolean permits(int permissions, int wanted) {
    return (permissions & wanted) == wanted;
  }

  private boolean permits(ByteBuffer list, Credentials who, int wanted) {
    int mask = maskOf(list);
    boolean refused = false;
    for (int at = ACL_HEADER_BYTES; at + ACL_ENTRY_BYTES <= list.limit(); at += ACL_ENTRY_BYTES) {
      int tag = list.getShort(at);
      int id = tag == GROUP ? gid : list.getInt(at + 4);
      boolean permits = permits(list.getShort(at + 2) & mask, wanted);
      if (tag == NAMED_USER && id == who.uid()) {
        return permits;
      }
      if ((tag == GROUP || tag == NAMED_GROUP) && who.mayBeIn(id)) {
        if (permits && who.isIn(id)) {
          return true;
        }
        refused |= !permits || who.isIn(id);
      }
    }
    return !refused && permits(mode, wanted);
  }

  private static int maskOf(ByteBuffer list) {
    for (int at = ACL_HEADER_BYTES; at + ACL_ENTRY_BYTES <= list.limit(); at += ACL_ENTRY_BYTES) {
      if (list.getShort(at) == MASK) {
        return list.getShort(at + 2);
      }
    }
    return READ | WRITE | EXECUTE;
  }

  private boolean isOverridden(Credentials who, int wanted) {
    boolean directory = type == FileType.DIRECTORY;
    boolean reads = directory ? (wanted & WRITE) == 0 : wanted == READ;
    boolean overridable = directory || (wanted & EXECUTE) == 0 || (mode & ANY_EXECUTE) != 0;
    return (reads && isSubjectTo(who, Credentials.DAC_READ_SEARCH))
        || (overridable && isSubjectTo(who, Credentials.DAC_OVERRIDE));
  }

  /** Whether the capability is valid for this inode. */
  boolean isSubjectTo(Credentials who, int capability) {
    return who.hasOver(capability, uid, gid);
  }

  /** Whether somebody may do what only the owner may. */
  boolean isOwnedBy(Credentials who) {
    return uid == who.uid() || who.hasOver(Credentials.FOWNER, uid);
  }
}
