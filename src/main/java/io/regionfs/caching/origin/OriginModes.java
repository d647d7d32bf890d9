package io.regionfs.caching.origin;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.caching.origin.OriginTree.Found;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Finds modes that permit nobody more than the origin does. What cannot be found out is refused.
 * The calling thread acts as the cache's user, and any call may block for ever.
 *
 * @param reader the cache's user
 * @param guarded as in {@code CacheRecord}
 * @param writable whether programs may change the cache
 */
record OriginModes(Filesystems filesystems, Credentials reader, boolean guarded, boolean writable) {
  /** A user and a group that have no files. The next number is that of "nobody", who has some. */
  private static final int STRANGER = 65_533;

  private static final int READ = 4;
  private static final int WRITE = 2;
  private static final int EXECUTE = 1;

  /** As with cp(1), only root can give files to other users. */
  Found examine(int directory, String name, FileStat stat) throws IOException {
    int owner = reader.uid() == 0 ? stat.uid() : reader.uid();
    if (stat.type() == FileStat.SYMLINK) {
      CachePermissions all = new CachePermissions(owner, stat.gid(), 0777);
      return new Found(stat, all, AtSyscalls.readLink(directory, name), false);
    }
    // If the server cannot be asked about other users, they lose everything, whatever an ACL says.
    boolean onlyOwner =
        guarded
            && filesystems.serverDecides(stat)
            && !ActingUser.canBe(Credentials.of(STRANGER, STRANGER));
    int plain = stat.mode() & 0777;
    int shown = onlyOwner ? plain : withinAcl(directory, name, stat);
    int mode =
        onlyOwner
            ? plain & CachePermissions.OWNER_BITS
            : guarded ? withinServer(directory, name, stat, shown) : shown;
    boolean refused = guarded && owner != reader.uid() && !admitsOwner(directory, name, stat);
    boolean restricted = refused || mode != shown;
    if (owner != stat.uid()) {
      mode =
          (mode & ~CachePermissions.OWNER_BITS)
              | ofReader(directory, name, stat, shown != plain) << 6;
      mode |= writable ? plain & WRITE << 6 : 0; // the reader owns the copy
    }
    CachePermissions permissions =
        new CachePermissions(refused ? reader.uid() : owner, stat.gid(), mode);
    boolean takesFiles = writable && stat.isDirectory();
    return new Found(
        stat, takesFiles ? permissions.writableByOwner() : permissions, "", restricted);
  }

  /**
   * What the reader may do with another user's file. The origin is asked only about the bits for
   * which a hidden ACL would matter: it may let the reader read or execute, or keep it from
   * writing. An ACL that keeps it from reading shows at the first read.
   */
  private int ofReader(int directory, String name, FileStat stat, boolean hasAcl)
      throws IOException {
    int bits = (reader.isIn(stat.gid()) ? stat.mode() >> 3 : stat.mode()) & 7;
    int possible = READ | ((stat.mode() >> 3 | stat.mode()) & 7);
    int doubtful = hasAcl ? possible : possible & (bits ^ (READ | EXECUTE));
    if (stat.isDirectory()) { // or else it is closed
      bits |= READ | EXECUTE;
      doubtful &= WRITE;
    }
    for (int bit = EXECUTE; bit <= READ; bit <<= 1) {
      if ((doubtful & bit) != 0) {
        int errno = AtSyscalls.access(directory, name, bit);
        if (errno == 0) {
          bits |= bit;
        } else if (errno == Errno.EACCES.code() || bit == WRITE) {
          bits &= ~bit;
        }
      }
    }
    return bits;
  }

  /** The file's mode, without what its ACL denies. */
  private int withinAcl(int directory, String name, FileStat stat) throws IOException {
    int mode = stat.mode() & 0777;
    if ((mode & ~CachePermissions.OWNER_BITS) == 0) {
      return mode;
    }
    try {
      byte[] posix = acl(directory, name, stat, Acls.POSIX);
      if (posix != null) {
        return Acls.withinPosix(mode, posix);
      }
      byte[] nfs4 = filesystems.serverDecides(stat) ? acl(directory, name, stat, Acls.NFS4) : null;
      return nfs4 == null || nfs4.length == 0 ? mode : Acls.withinNfs4(mode, nfs4);
    } catch (SystemCallException e) {
      if (OriginDirectory.isGone(e)) {
        throw e;
      }
      // rclone answers EIO for its files, and says only of directories that it has no ACLs.
      boolean hasNone = filesystems.isFuse(stat) && AtSyscalls.lacksXattr(directory, Acls.POSIX);
      return hasNone ? mode : mode & CachePermissions.OWNER_BITS;
    }
  }

  private byte @Nullable [] acl(int directory, String name, FileStat stat, String kind)
      throws SystemCallException {
    return filesystems.mayHaveAcl(stat, kind) ? AtSyscalls.xattr(directory, name, kind) : null;
  }

  /**
   * The mode without what a server refuses to a member of the file's group, or to another user.
   * Examples are FUSE without allow_other, Kerberos, and ACLs that NFSv3 does not show.
   */
  private int withinServer(int directory, String name, FileStat stat, int mode) throws IOException {
    if ((mode & ~CachePermissions.OWNER_BITS) == 0 || !filesystems.serverDecides(stat)) {
      return mode;
    }
    int file = AtSyscalls.open(directory, name, AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW, 0);
    try {
      return (mode & CachePermissions.OWNER_BITS)
          | granted(file, Credentials.of(STRANGER, stat.gid()), mode >> 3 & 7) << 3
          | granted(file, Credentials.of(STRANGER, STRANGER), mode & 7);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  /** Whether no server refuses the file's owner what the mode permits. */
  private boolean admitsOwner(int directory, String name, FileStat stat) throws IOException {
    if (!filesystems.serverDecides(stat)) {
      return true;
    }
    int bits = stat.mode() >> 6 & 7;
    int file = AtSyscalls.open(directory, name, AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW, 0);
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
    return bit != 0 && AtSyscalls.mayAccess(file, bit) ? bit : 0;
  }
}
