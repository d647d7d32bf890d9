package io.regionfs.posix;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** An ACL as the kernel has it in an extended attribute. Source: linux/posix_acl_xattr.h. */
public final class PosixAcl {
  public static final String ACCESS = "system.posix_acl_access";
  public static final String DEFAULT = "system.posix_acl_default";

  private static final int USER = 2;
  private static final int GROUP_OBJ = 4;
  private static final int GROUP = 8;
  private static final int NOT_OWNER = 077;

  private PosixAcl() {}

  /**
   * The mode without each bit of the group and of others that the ACL denies to any of them.
   *
   * @param mode its bits for the group are the ACL's mask
   */
  public static int within(int mode, byte[] acl) {
    ByteBuffer entries = ByteBuffer.wrap(acl).order(ByteOrder.LITTLE_ENDIAN);
    int mask = mode >> 3 & 7;
    int group = mask;
    int others = mode & 7;
    for (int at = Integer.BYTES; at + Long.BYTES <= acl.length; at += Long.BYTES) {
      int tag = entries.getShort(at);
      int permitted = entries.getShort(at + Short.BYTES) & mask;
      group &= tag == USER || tag == GROUP_OBJ ? permitted : group;
      others &= tag == USER || tag == GROUP ? permitted : others;
    }
    return (mode & ~NOT_OWNER) | group << 3 | others;
  }
}
