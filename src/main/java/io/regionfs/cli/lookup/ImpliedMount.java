package io.regionfs.cli.lookup;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.state.DefaultDirectories;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The mount that a user means who names none: that of the job, or of the working directory. */
public final class ImpliedMount {
  /** For the help of a parameter that may be left out. */
  public static final String DEFAULT =
      " Default: $REGIONFS_MOUNT, the mount of the working directory, or the only mount.";

  private ImpliedMount() {}

  /**
   * A container may see the job's mount under another path. So a variable that names no mount of
   * this host counts only where there is none, as on a login host.
   *
   * @param variable the value of $REGIONFS_MOUNT
   * @param workingDirectory without symbolic links
   */
  public static Optional<Path> of(
      MountTable mounts, @Nullable String variable, Path workingDirectory) {
    Optional<Path> ofJob =
        Optional.ofNullable(variable).filter(path -> path.startsWith("/")).map(Path::of);
    if (mounts.mounts().stream().noneMatch(MountTable.Mount::isRegionFs)) {
      return ofJob.map(Path::normalize);
    }
    return ofJob
        .flatMap(path -> mountAbove(mounts, DefaultDirectories.mountPoint(path, mounts)))
        .or(() -> mountAbove(mounts, workingDirectory));
  }

  private static Optional<Path> mountAbove(MountTable mounts, Path path) {
    return mounts
        .above(path)
        .filter(MountTable.Mount::isRegionFs)
        .map(MountTable.Mount::mountPoint);
  }
}
