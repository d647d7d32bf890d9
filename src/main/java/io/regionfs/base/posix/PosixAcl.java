package io.regionfs.base.posix;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** An ACL as the kernel has it in an extended attribute. Source: linux/posix_acl_xattr.h. */
public final class PosixAcl {
  public static final String ACCESS = "system.posix_acl_access";
  public static final String DEFAULT = "system.posix_acl_default";

  private static final int USER = 2;
  private static final int GROUP_OBJ = 4;
  private static final int GROUP = 8;
  private static final int MASK = 0x10;
  private static final int OTHER = 0x20;
  private static final int NOT_OWNER = 077;

  private PosixAcl() {}

  /** The ACL without what the mode denies to the group and to others. */
  public static byte[] limitedTo(int mode, byte[] acl) {
    ByteBuffer entries = ByteBuffer.wrap(acl.clone()).order(ByteOrder.LITTLE_ENDIAN);
    int groupClass = GROUP_OBJ;
    for (int at = acl.length - Long.BYTES; at >= Integer.BYTES; at -= Long.BYTES) {
      int tag = entries.getShort(at); // in ascending order
      groupClass = tag == MASK ? MASK : groupClass;
      int allowed = tag == OTHER ? mode : tag == groupClass ? mode >> 3 : 7;
      entries.putShort(at + Short.BYTES, (short) (entries.getShort(at + Short.BYTES) & allowed));
    }
    return entries.array();
  }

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
