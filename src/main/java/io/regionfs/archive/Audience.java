package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;

/**
 * Whom a file admits besides its owner. The members of groups are not known, so a group is trusted
 * only with what another group and all others may do.
 */
public record Audience(int gid, int mode) {
  public static final int READ = 4;
  public static final int SEARCH = 1;

  /** The bits of a mode for the group and for others. */
  public static final int NOT_OWNER = 077;

  private static final int ALL = 7;
  private static final int PERMISSIONS = 07777;

  public static Audience of(FileStat stat) {
    return new Audience(stat.gid(), stat.mode() & PERMISSIONS);
  }

  /**
   * A mask for the mode of a file with this group. It clears the bits of each class that may have a
   * user who lacks the permission here.
   */
  public int limit(int permission, int otherGid) {
    boolean group = (group() & permission) != 0;
    boolean others = (others() & permission) != 0;
    if (gid != otherGid) {
      return group && others ? PERMISSIONS : PERMISSIONS & ~NOT_OWNER;
    }
    return (PERMISSIONS & ~NOT_OWNER) | (group ? ALL << 3 : 0) | (others ? ALL : 0);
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
    int both = group() & others();
    return (mode & ~NOT_OWNER) | both << 3 | both;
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

  private int group() {
    return mode >> 3 & ALL;
  }

  private int others() {
    return mode & ALL;
  }
}
