package io.regionfs.kubernetes.csi;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.TreeWalk;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.admin.UnreadableFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * This host's mount, as the driver uses it.
 *
 * @param host the name of the node, in RegionFS and in Kubernetes
 * @param control of the process that serves the mount at the moment
 */
public record HostMount(Path path, String host, Supplier<ControlClient> control) {
  /**
   * @throws CommandException if nothing is mounted
   */
  String device() {
    return MountTable.now()
        .at(path)
        .filter(MountTable.Mount::isRegionFs)
        .orElseThrow(() ->
            new CommandException("RegionFS is not mounted on " + host + ": see the daemon's pod"))
        .device();
  }

  /** The caller closes the result. */
  Directory open(List<String> names) throws IOException {
    return walk(names, false);
  }

  /** As {@link #open}, and makes what is missing. */
  Directory make(List<String> names) throws IOException {
    return walk(names, true);
  }

  private Directory walk(List<String> names, boolean makes) throws IOException {
    var _ = device(); // else volumes would be made on the host's disk
    Directory at = Directory.at(path);
    for (String name : names) {
      try (Directory parent = at) {
        at = makes && !parent.has(name) ? parent.make(name) : parent.open(name);
      }
    }
    return at;
  }

  public <Q, R> R ask(ControlCommand<Q, R> command, Q request) {
    return control.get().ask(command, request);
  }

  /** Asks the metadata service. */
  public List<HostMessages.Host> hosts() {
    return control.get().ask(ControlCommand.HOSTS).hosts();
  }

  public boolean isMounted() {
    return MountTable.now().isRegionFs(path);
  }

  /** The paths that the walk finds begin with {@link #path}, wherever the directory is. */
  public TreeWalk tree(long directory) {
    return new TreeWalk(control.get(), path, () -> directory);
  }

  /** Finds the files below a directory that lack some of their bytes. Returns what it left out. */
  public List<UnavailablePath> forEachUnreadable(
      long directory, Consumer<UnreadableFiles.Unreadable> each) {
    UnreadableFiles files =
        new UnreadableFiles(
            request -> ask(ControlCommand.MISSING, request),
            file -> {
              if (!file.whole()) {
                each.accept(file);
              }
            });
    List<UnavailablePath> unavailable = tree(directory).forEachInode(files::consider);
    files.finish();
    return unavailable;
  }

  /** How many of them are away, and how many lost. A blocked path counts as one that is away. */
  Map<FileHealth, Long> countUnreadable(Directory directory) throws IOException {
    Map<FileHealth, Long> counts = new EnumMap<>(FileHealth.class);
    forEachUnreadable(directory.commit(), file -> counts.merge(file.health(), 1L, Long::sum))
        .forEach(unavailable -> counts.merge(FileHealth.AWAY, 1L, Long::sum));
    return counts;
  }
}
