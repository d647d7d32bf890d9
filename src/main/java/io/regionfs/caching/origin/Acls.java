package io.regionfs.caching.origin;

import io.regionfs.base.posix.PosixAcl;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * A cache has no ACLs. So group and others lose each bit of the mode that the origin's ACL denies
 * to any of them.
 */
final class Acls {
  static final String POSIX = PosixAcl.ACCESS;
  static final String NFS4 = "system.nfs4_acl";

  // Source: RFC 7530, section 6.2.1
  private static final int ALLOW = 0;
  private static final int DENY = 1;
  private static final int INHERIT_ONLY = 0x8;
  private static final int READ_DATA = 0x1;
  private static final int WRITE_DATA = 0x2;
  private static final int EXECUTE = 0x20;

  private Acls() {}

  static int withinPosix(int mode, byte[] acl) {
    return PosixAcl.within(mode, acl) & 0777;
  }

  /** An ACL that cannot be parsed leaves only the owner's bits. */
  static int withinNfs4(int mode, byte[] acl) {
    try {
      List<Entry> entries = parseNfs4(ByteBuffer.wrap(acl));
      return mode
          & (CachePermissions.OWNER_BITS | granted(entries, true) << 3 | granted(entries, false));
    } catch (BufferUnderflowException e) {
      return mode & CachePermissions.OWNER_BITS;
    }
  }

  /**
   * @param bits as those of one class in a mode
   */
  private record Entry(int type, int bits, String who) {}

  private static List<Entry> parseNfs4(ByteBuffer xdr) {
    List<Entry> entries = new ArrayList<>();
    for (long left = Integer.toUnsignedLong(xdr.getInt()); left > 0; left--) {
      int type = xdr.getInt();
      int flags = xdr.getInt();
      int mask = xdr.getInt();
      int length = xdr.getInt();
      if (Integer.compareUnsigned(length, xdr.remaining()) > 0) {
        throw new BufferUnderflowException();
      }
      byte[] padded = new byte[(length + 3) & -4];
      xdr.get(padded);
      int bits =
          ((mask & READ_DATA) == 0 ? 0 : 4)
              | ((mask & WRITE_DATA) == 0 ? 0 : 2)
              | ((mask & EXECUTE) == 0 ? 0 : 1);
      if ((flags & INHERIT_ONLY) == 0) {
        entries.add(new Entry(type, bits, new String(padded, 0, length, StandardCharsets.UTF_8)));
      }
    }
    return entries;
  }

  /** The first entry for a user decides each bit. Any named user or group may be in the class. */
  private static int granted(List<Entry> entries, boolean inGroup) {
    int granted = 0;
    int denied = 0;
    for (Entry entry : entries) {
      boolean ofGroup = entry.who.equals("GROUP@");
      boolean forAll = entry.who.equals("EVERYONE@") || (ofGroup && inGroup);
      boolean forSome = forAll || !(ofGroup || entry.who.equals("OWNER@"));
      if (entry.type == ALLOW && forAll) {
        granted |= entry.bits & ~denied;
      } else if (entry.type == DENY && forSome) {
        denied |= entry.bits;
      }
    }
    return granted;
  }
}
