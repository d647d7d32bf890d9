package io.regionfs.cli.lookup;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.PublicSockets;
import io.regionfs.daemon.state.RunningMounts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Finds root's mounts for an ordinary user. Root finds none here: it has {@link RunningMounts}. */
public final class RootsMounts {
  private RootsMounts() {}

  public static List<RunningMounts.Entry> all() {
    return MountTable.now().mounts().stream().flatMap(mount -> nodeOf(mount).stream()).toList();
  }

  /**
   * The node in whose mount this path lies.
   *
   * @param path without symbolic links
   * @throws CommandException if there is none
   */
  static RunningMounts.Entry above(Path path) {
    Optional<MountTable.Mount> mount =
        MountTable.now().above(path).filter(MountTable.Mount::isRegionFs);
    return mount
        .flatMap(RootsMounts::nodeOf)
        .orElseThrow(() ->
            new CommandException(
                path
                    + " is not in a RegionFS mount of this user"
                    + (mount.isPresent()
                        ? ": run this as the user who mounted it"
                        : " ('regionfs status' lists them)")));
  }

  private static Optional<RunningMounts.Entry> nodeOf(MountTable.Mount mount) {
    try {
      return mount.isRegionFs() && Processes.ownUser() != 0
          ? PublicSockets.nodeOf(mount)
          : Optional.empty();
    } catch (IOException e) {
      throw new CommandException(DefaultDirectories.explain(e), e);
    }
  }
}
