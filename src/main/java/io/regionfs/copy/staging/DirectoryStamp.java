package io.regionfs.copy.staging;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.EffectiveAccess;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * Identifies a directory that a stage-out has prepared, so that a later attempt can tell whether
 * the user has taken it over. It is stored as JSON: components keep their names.
 *
 * @param identity the file handle, mode, owner and group. An inode number would not do, because a
 *     directory that is made anew often gets that of its predecessor
 * @param changed the change time
 */
public record DirectoryStamp(String name, String identity, String changed) {
  /** By so much a target may round the modification time of a copy down. */
  private static final Duration COARSEST_TIME = Duration.ofSeconds(2);

  /** Empty if the directory is gone, or its filesystem has no file handles. */
  public static Optional<DirectoryStamp> of(TargetTree target, String name) {
    try {
      FileStat stat = target.find(name).orElse(null);
      return stat == null
          ? Optional.empty()
          : Optional.of(
              new DirectoryStamp(name, identity(target, name, stat), "" + stat.changed()));
    } catch (SystemCallException e) {
      return Optional.empty();
    }
  }

  private static String identity(TargetTree target, String name, FileStat stat)
      throws SystemCallException {
    return "%s:%o:%d:%d"
        .formatted(target.call(name, AtSyscalls::handle), stat.mode(), stat.uid(), stat.gid());
  }

  /** Whether the name still leads to this directory, with the same permissions. */
  public boolean isSameIn(TargetTree target) {
    return of(target, name).filter(now -> now.identity.equals(identity)).isPresent();
  }

  /**
   * Whether opening this directory would show nothing that the user has put there or made private.
   *
   * @param source the directory that is staged out
   */
  public boolean isUntouchedIn(TargetTree target, String source) {
    try {
      FileStat stat = target.find(name).orElse(null);
      // A new entry sets both times. chmod sets one, even if it leaves the mode as it was.
      if (stat == null
          || !isSameIn(target)
          || !(changed.equals("" + stat.changed()) || stat.changed().equals(stat.modified()))) {
        return false;
      }
      for (String entry : target.entries(name)) {
        FileStat found = target.find(entry).orElse(null);
        if (found != null && !isOfStageOut(found, RawNames.of(source) + entry.substring(1))) {
          return false;
        }
      }
      return true;
    } catch (SystemCallException e) {
      return false; // in doubt, it stays private
    }
  }

  /** A subdirectory has to be private, so that its own stamp decides about its entries. */
  private static boolean isOfStageOut(FileStat found, String source) throws SystemCallException {
    if (found.isDirectory() && (found.mode() & EffectiveAccess.NOT_OWNER) != 0) {
      return false;
    }
    FileStat original;
    try (DeepPath at = DeepPath.of(AtSyscalls.AT_FDCWD, source)) {
      original = AtSyscalls.statIfThere(at.directory(), at.path());
    }
    if (original == null) {
      return found.isDirectory()
          && ArchivePaths.last(source).startsWith(ArchivePaths.STAGE_OUT_PREFIX);
    }
    if (original.type() == FileStat.SYMLINK && found.type() != FileStat.SYMLINK) {
      original = AtSyscalls.stat(MountLinks.realPath(source)); // the link was followed
    }
    Instant written = original.modified();
    return found.type() == original.type()
        && (found.isDirectory()
            || ((!found.isFile() || found.size() == original.size())
                && !found.modified().isAfter(written)
                && found.modified().isAfter(written.minus(COARSEST_TIME))));
  }
}
