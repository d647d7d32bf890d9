package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.FilesAt;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;

/**
 * Whom a file admits besides its owner. Staging, loads and {@code persist} follow one rule: <b>a
 * copy admits nobody whom its source, or a directory above the source, refuses.</b>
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
public record Audience(int gid, int mode) {
  public static final int READ = 4;
  public static final int SEARCH = 1;

  /** The bits of a mode for the group and for others. */
  public static final int NOT_OWNER = 077;

  /** Equals no group, not even itself. */
  private static final int ANY_GROUP = -1;

  public static final Audience NOBODY = new Audience(ANY_GROUP, 0);
  public static final Audience EVERYBODY = new Audience(ANY_GROUP, NOT_OWNER);

  private static final int ALL = 7;
  private static final int PERMISSIONS = 07777;

  /** Without regard to an ACL. */
  public static Audience of(FileStat stat) {
    return new Audience(stat.gid(), stat.mode() & PERMISSIONS);
  }

  /** The users whom a source admits for certain, also if it has an ACL. */
  public static Audience ofSource(int directory, String path) throws SystemCallException {
    Audience plain = of(FilesAt.stat(directory, path));
    byte[] acl = FilesAt.xattr(directory, path, PosixAcl.ACCESS);
    return acl == null ? plain : new Audience(plain.gid, PosixAcl.within(plain.mode, acl));
  }

  /** As {@link #ofSource(int, String)}. */
  public static Audience ofSource(ArchivedFile file) {
    byte[] text = file.xattrs().get(ArchivedXattrs.ACCESS_ACL);
    if (text == null) {
      return new Audience(file.gid(), file.mode());
    }
    try {
      byte[] acl = AclText.parse(new String(text, StandardCharsets.UTF_8));
      return new Audience(file.gid(), PosixAcl.within(file.mode(), acl));
    } catch (IllegalArgumentException e) {
      return NOBODY;
    }
  }

  /** The users whom a copy may admit. An ACL can give the bits of the group to any user. */
  public static Audience ofCopy(int directory, String path) throws SystemCallException {
    Audience plain = of(FilesAt.stat(directory, path));
    boolean hasAcl = FilesAt.xattr(directory, path, PosixAcl.ACCESS) != null;
    return hasAcl ? new Audience(ANY_GROUP, plain.mode) : plain;
  }

  /** Everything for the users who have this permission, and nothing for the rest. */
  public Audience who(int permission) {
    int group = (group() & permission) == 0 ? 0 : ALL;
    int others = (others() & permission) == 0 ? 0 : ALL;
    return new Audience(gid, group << 3 | others);
  }

  /** What both allow. */
  public Audience and(Audience other) {
    int common = group() == others() ? other.gid : gid;
    return new Audience(common, bitsFor(common) & other.bitsFor(common));
  }

  /** Those of these users who get through a directory of the source. */
  public Audience through(Audience directory) {
    return and(directory.who(SEARCH));
  }

  /**
   * This reach below a directory of the copy: everybody, if that refuses all other users itself.
   */
  public Audience behind(Audience directory) {
    return (directory.who(SEARCH).mode & ~limit(directory)) == 0 ? EVERYBODY : this;
  }

  /** A mask for the mode of a copy, with which that allows no user more than this does. */
  public int limit(Audience copy) {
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
    Audience copy = ofCopy(directory, path);
    if ((copy.mode & ~limit(copy)) != 0) {
      FilesAt.setMode(directory, path, copy.mode & limit(copy));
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
    if (FilesAt.stat(directory, path).gid() == gid) {
      return true;
    }
    try {
      FilesAt.setOwner(directory, path, -1, gid);
      return FilesAt.stat(directory, path).gid() == gid; // some filesystems only pretend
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
