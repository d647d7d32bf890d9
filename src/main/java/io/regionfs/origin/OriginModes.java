package io.regionfs.origin;

import io.regionfs.model.Credentials;
import io.regionfs.posix.ActingUser;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;

/**
 * Finds modes that permit nobody more than the origin does. What cannot be found out is refused.
 * The calling thread acts as the cache's user, and any call may block for ever.
 */
record OriginModes(Filesystems filesystems) {
  /** A user and a group that have no files. The next number is that of "nobody", who has some. */
  private static final int STRANGER = 65_533;

  private static final int READ = 4;
  private static final int EXECUTE = 1;

  /** The file's mode, without what its ACL denies. */
  int withinAcl(int directory, String name, FileStat stat) throws IOException {
    int mode = stat.mode() & 0777;
    if ((mode & ~Rights.OWNER_BITS) == 0) {
      return mode;
    }
    try {
      byte[] posix = FilesAt.xattr(directory, name, Acls.POSIX);
      if (posix != null) {
        return Acls.withinPosix(mode, posix);
      }
      byte[] nfs4 =
          filesystems.serverDecides(stat) ? FilesAt.xattr(directory, name, Acls.NFS4) : null;
      return nfs4 == null || nfs4.length == 0 ? mode : Acls.withinNfs4(mode, nfs4);
    } catch (SystemCallException e) {
      if (OriginDirectory.isGone(e)) {
        throw e;
      }
      // rclone answers EIO for its files, and says only of directories that it has no ACLs.
      boolean hasNone = filesystems.isFuse(stat) && FilesAt.lacksXattr(directory, Acls.POSIX);
      return hasNone ? mode : mode & Rights.OWNER_BITS;
    }
  }

  /**
   * The mode without what a server refuses to a member of the file's group, or to another user.
   * Examples are FUSE without allow_other, Kerberos, and ACLs that NFSv3 does not show.
   */
  int withinServer(int directory, String name, FileStat stat, int mode) throws IOException {
    if ((mode & ~Rights.OWNER_BITS) == 0 || !filesystems.serverDecides(stat)) {
      return mode;
    }
    int file = FilesAt.open(directory, name, FilesAt.O_PATH | FilesAt.O_NOFOLLOW, 0);
    try {
      return (mode & Rights.OWNER_BITS)
          | granted(file, Credentials.of(STRANGER, stat.gid()), mode >> 3 & 7) << 3
          | granted(file, Credentials.of(STRANGER, STRANGER), mode & 7);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  /** Whether no server refuses the file's owner what the mode permits. */
  boolean admitsOwner(int directory, String name, FileStat stat) throws IOException {
    if (!filesystems.serverDecides(stat)) {
      return true;
    }
    int bits = stat.mode() >> 6 & 7;
    int file = FilesAt.open(directory, name, FilesAt.O_PATH | FilesAt.O_NOFOLLOW, 0);
    try {
      return granted(file, Credentials.of(stat.uid(), stat.gid()), bits) == bits;
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  private static int granted(int file, Credentials user, int bits) {
    if (bits == 0 || !ActingUser.canBe(user)) {
      return 0;
    }
    try {
      int granted =
          ActingUser.as(user, () -> granted(file, bits & READ) | granted(file, bits & EXECUTE));
      return granted == (bits & (READ | EXECUTE)) ? bits : granted;
    } catch (IOException e) {
      return 0; // this user namespace has no such user
    }
  }

  private static int granted(int file, int bit) {
    return bit != 0 && FilesAt.mayAccess(file, bit) ? bit : 0;
  }
}
