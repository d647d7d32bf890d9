package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;

/**
 * The permissions that a file gives to users other than its owner. Staging, loads and {@code
 * persist} follow one rule: <b>a copy admits nobody whom its source, or a directory above the
 * source, refuses.</b>
 *
 * <ul>
 *   <li>The <em>reach</em> of a directory is the users who get to its entries in the source. A copy
 *       follows it down the tree with {@link #through} and {@link #behind}.
 *   <li>Each copy gets its source's mode within the {@link #limit} of that reach.
 *   <li>A directory that exists keeps its rights. It is {@linkplain #close closed} only for an
 *       entry that {@linkplain #reliesOnDirectory has no protection of its own}.
 * </ul>
 *
 * <p>The members of groups are not known. So another group may do only what both this group and all
 * others may.
 */
public record EffectiveAccess(int gid, int mode) {
  public static final int READ = 4;
  public static final int SEARCH = 1;

  /** The bits of a mode for the group and for others. */
  public static final int NOT_OWNER = 077;

  /** Equals no group, not even itself. */
  private static final int ANY_GROUP = -1;

  public static final EffectiveAccess NOBODY = new EffectiveAccess(ANY_GROUP, 0);
  public static final EffectiveAccess EVERYBODY = new EffectiveAccess(ANY_GROUP, NOT_OWNER);

  private static final int ALL = 7;
  private static final int PERMISSIONS = 07777;

  /** Without regard to an ACL. */
  public static EffectiveAccess of(FileStat stat) {
    return new EffectiveAccess(stat.gid(), stat.mode() & PERMISSIONS);
  }

  /** The users whom a source admits for certain, also if it has an ACL. */
  public static EffectiveAccess ofSource(int directory, String path) throws SystemCallException {
    EffectiveAccess plain = of(AtSyscalls.stat(directory, path));
    byte[] acl = AtSyscalls.xattr(directory, path, PosixAcl.ACCESS);
    return acl == null ? plain : new EffectiveAccess(plain.gid, PosixAcl.within(plain.mode, acl));
  }

  /** As {@link #ofSource(int, String)}. */
  public static EffectiveAccess ofSource(ArchivedFile file) {
    byte[] text = file.xattrs().get(ArchivedXattrs.ACCESS_ACL);
    if (text == null) {
      return new EffectiveAccess(file.gid(), file.mode());
    }
    try {
      byte[] acl = AclText.parse(new String(text, StandardCharsets.UTF_8));
      return new EffectiveAccess(file.gid(), PosixAcl.within(file.mode(), acl));
    } catch (IllegalArgumentException e) {
      return NOBODY;
    }
  }

  /** The users whom a copy may admit. An ACL can give the bits of the group to any user. */
  public static EffectiveAccess ofCopy(int directory, String path) throws SystemCallException {
    EffectiveAccess plain = of(AtSyscalls.stat(directory, path));
    boolean hasAcl = AtSyscalls.xattr(directory, path, PosixAcl.ACCESS) != null;
    return hasAcl ? new EffectiveAccess(ANY_GROUP, plain.mode) : plain;
  }

  /** Everything for the users who have this permission, and nothing for the rest. */
  public EffectiveAccess who(int permission) {
    int group = (group() & permission) == 0 ? 0 : ALL;
    int others = (others() & permission) == 0 ? 0 : ALL;
    return new EffectiveAccess(gid, group << 3 | others);
  }

  /** What both allow. */
  public EffectiveAccess and(EffectiveAccess other) {
    int common = group() == others() ? other.gid : gid;
    return new EffectiveAccess(common, bitsFor(common) & other.bitsFor(common));
  }

  /** Those of these users who get through a directory of the source. */
  public EffectiveAccess through(EffectiveAccess directory) {
    return and(directory.who(SEARCH));
  }

  /**
   * This reach below a directory of the copy: everybody, if that refuses all other users itself.
   */
  public EffectiveAccess behind(EffectiveAccess directory) {
    return (directory.who(SEARCH).mode & ~limit(directory)) == 0 ? EVERYBODY : this;
  }

  /** A mask for the mode of a copy, with which that allows no user more than this does. */
  public int limit(EffectiveAccess copy) {
    return (PERMISSIONS & ~NOT_OWNER) | bitsFor(copy.gid);
  }

  /**
   * Whether only its directories keep users from such a file. That tells a directory that was made
   * private from one that has only got the umask of a job.
   */
  public static boolean reliesOnDirectory(int type, int mode) {
    return type != FileStat.SYMLINK && (mode & ALL) != 0;
  }

  /** Takes from a copy, or from a directory that exists, what this does not allow. */
  public void close(int directory, String path) throws SystemCallException {
    EffectiveAccess copy = ofCopy(directory, path);
    if ((copy.mode & ~limit(copy)) != 0) {
      AtSyscalls.setMode(directory, path, copy.mode & limit(copy));
    }
  }

  /**
   * Gives a copy this group if the mode makes a difference for it. Otherwise the copy keeps the
   * group that its directory has given it, on which quotas may depend.
   *
   * @return the mode that the copy may have
   */
  public int keepGroup(int directory, String path) throws SystemCallException {
    // With umask 002, a setgid directory is the usual way to let a project's group write.
    int counting = gid == LibC.INSTANCE.getgid() ? READ | SEARCH : ALL;
    if (((group() ^ others()) & counting) == 0 || giveGroup(directory, path)) {
      return mode;
    }
    return (mode & ~NOT_OWNER) | bitsFor(ANY_GROUP);
  }

  /** Returns whether the copy has this group now. */
  public boolean giveGroup(int directory, String path) throws SystemCallException {
    if (AtSyscalls.stat(directory, path).gid() == gid) {
      return true;
    }
    try {
      AtSyscalls.setOwner(directory, path, -1, gid);
      return AtSyscalls.stat(directory, path).gid() == gid; // some filesystems only pretend
    } catch (SystemCallException e) {
      return false; // the user is no member
    }
  }

  /** The lowest six bits of a mode that allows no more than this, with another group. */
  private int bitsFor(int otherGid) {
    int both = group() & others();
    return otherGid == gid && gid != ANY_GROUP ? mode & NOT_OWNER : both << 3 | both;
  }

  private int group() {
    return mode >> 3 & ALL;
  }

  private int others() {
    return mode & ALL;
  }
}
