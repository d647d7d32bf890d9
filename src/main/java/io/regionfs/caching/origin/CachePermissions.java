package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.proto.CacheLimit;

/**
 * The owner, group and mode of an inode of a cache. Whoever may write at the origin keeps the write
 * bit, so that the kernel passes such a call on, and the program gets EROFS as in a read-only
 * mount.
 *
 * @param mode the nine permission bits
 */
record CachePermissions(int uid, int gid, int mode) {
  static final int OWNER_BITS = 0700;
  private static final int READ_AND_SEARCH = 05;
  private static final int WRITE_BITS = 0222;
  private static final int SEARCH_BITS = 0111;

  static CachePermissions of(Attributes inode) {
    return new CachePermissions(inode.uid(), inode.gid(), inode.mode() & 0777);
  }

  static CachePermissions of(CacheLimit limit) {
    return new CachePermissions(limit.getUid(), limit.getGid(), limit.getMode());
  }

  /** What these rights to a directory permit below it: all to those who may search it. */
  CachePermissions below() {
    return new CachePermissions(uid, gid, (mode & SEARCH_BITS) * 07);
  }

  /** For a directory in which write bits count: {@link #within} does not narrow those. */
  CachePermissions writableByOwner() {
    return new CachePermissions(uid, gid, (mode & ~WRITE_BITS) | (OWNER_BITS & WRITE_BITS));
  }

  /** Whether both let the same users read and search. */
  boolean admitsSameAs(CachePermissions other) {
    return uid == other.uid && gid == other.gid && (mode | WRITE_BITS) == (other.mode | WRITE_BITS);
  }

  /**
   * Rights that admit nobody whom these or the limit refuse. The members of groups are not known,
   * so some users whom both admit may be refused.
   *
   * @param reader is always admitted, and replaces an owner whom the limit may refuse
   */
  CachePermissions within(CachePermissions limit, int reader) {
    int all = limit.group() & limit.others();
    boolean ownerPasses = uid == limit.uid || (mode >> 6 & READ_AND_SEARCH & ~all) == 0;
    int owner = ownerPasses ? uid : reader;
    if (gid == limit.gid) {
      return limited(owner, gid, limit.group(), limit.others());
    }
    boolean onlyItsGroup = limit.others() == 0 && limit.group() != 0 && others() != 0;
    return onlyItsGroup
        ? limited(owner, limit.gid, limit.group() & others(), 0)
        : limited(owner, gid, all, all);
  }

  private CachePermissions limited(int owner, int group, int forGroup, int forOthers) {
    int kept = OWNER_BITS | withWrite(forGroup) << 3 | withWrite(forOthers);
    return new CachePermissions(owner, group, mode & kept);
  }

  private static int withWrite(int bits) {
    return bits == 0 ? 0 : bits | 02;
  }

  private int group() {
    return mode >> 3 & READ_AND_SEARCH;
  }

  private int others() {
    return mode & READ_AND_SEARCH;
  }
}
