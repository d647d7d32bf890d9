package io.regionfs.daemon.state;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.restart.KeptConnection;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.NodeIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds this user's nodes for a command. {@link RunningMounts} comes first, because it also knows
 * nodes that have ended or hang. If its files are gone or in another namespace, the mount itself is
 * asked.
 */
public record MountedNodes(RunningMounts running) {
  public static MountedNodes ofThisUser() {
    return new MountedNodes(RunningMounts.ofThisUser());
  }

  /** What a node answers. */
  public static NodeIdentity identity(RunningMounts.Entry own, Deployment deployment) {
    return new NodeIdentity(
        own.pid(),
        own.start(),
        own.mountPoint().toString(),
        own.stateDirectory().toString(),
        own.memoryDirectory().toString(),
        own.ownsCluster(),
        own.lentBytes(),
        deployment.plan());
  }

  /** The node may have been killed. */
  public Optional<RunningMounts.Entry> at(Path mountPoint) {
    Optional<RunningMounts.Entry> recorded = running.at(mountPoint);
    boolean suffices =
        recorded
            .filter(node ->
                node.isRunning()
                    ? Files.exists(node.controlSocket())
                    : KeptConnection.outlivesNode(running.watchdogNote(mountPoint)))
            .isPresent();
    return suffices
        ? recorded
        : MountTable.now().at(mountPoint).flatMap(MountedNodes::ask).or(() -> recorded);
  }

  /** The running node in whose mount this path lies. */
  public Optional<RunningMounts.Entry> above(Path path) {
    return running
        .above(path)
        .filter(node -> Files.exists(node.controlSocket()))
        .or(() ->
            MountTable.now()
                .above(path)
                .flatMap(mount -> at(mount.mountPoint()))
                .filter(RunningMounts.Entry::isRunning))
        .or(() -> running.above(path));
  }

  /** All nodes, including killed ones. Of several mounts of a node, one counts. */
  public List<RunningMounts.Entry> all() {
    List<RunningMounts.Entry> nodes = new ArrayList<>();
    running.all().forEach(node -> at(node.mountPoint()).ifPresent(nodes::add));
    // Root's directory never moves, and its host may have the mounts of many containers.
    if (DefaultDirectories.ofThisProcess().hasChosenRuntime()
        || (Processes.ownUser() == 0 && !nodes.isEmpty())) {
      return nodes;
    }
    MountTable table = MountTable.now();
    Set<String> devices = new HashSet<>();
    nodes.forEach(
        node -> table.at(node.mountPoint()).ifPresent(mount -> devices.add(mount.device())));
    for (MountTable.Mount mount : table.mounts()) {
      if (mount.isRegionFs() && !devices.contains(mount.device())) {
        table
            .at(mount.mountPoint())
            .filter(mount::equals)
            .flatMap(MountedNodes::ask)
            .ifPresent(node -> {
              nodes.add(node);
              devices.add(mount.device());
            });
      }
    }
    return nodes;
  }

  private static Optional<RunningMounts.Entry> ask(MountTable.Mount mount) {
    if (!mount.isRegionFs() || mayBeForeign(mount)) {
      return Optional.empty();
    }
    Path at = mount.mountPoint();
    try {
      NodeIdentity node = new ControlClient(at, 0, at, Path.of("")).ask(ControlCommand.IDENTIFY);
      // The process does not end with a bind mount.
      boolean seen =
          Processes.isRunning(node.pid(), node.start()) && at.equals(Path.of(node.mountPoint()));
      return Optional.of(
          new RunningMounts.Entry(
              node.pid(),
              seen ? node.start() : 0,
              at,
              Path.of(node.stateDirectory()),
              Path.of(node.memoryDirectory()),
              at,
              node.ownsCluster(),
              node.lentBytes()));
    } catch (CommandException e) {
      return Optional.empty(); // it is dead, or another user's
    }
  }

  /**
   * Requests may have keys, which another user's process must not get. Without allow_other, the
   * kernel admits only the user of the mount.
   */
  private static boolean mayBeForeign(MountTable.Mount mount) {
    return mount.hasOption("allow_other") && !mount.hasOption("user_id=" + outerUser());
  }

  /** The number that this user has outside of a container's user namespace. */
  private static long outerUser() {
    long own = Integer.toUnsignedLong(Processes.ownUser());
    try {
      for (String line : Files.readAllLines(Path.of("/proc/self/uid_map"))) {
        long[] range = Stream.of(line.strip().split(" +", -1)).mapToLong(Long::parseLong).toArray();
        if (own >= range[0] && own - range[0] < range[2]) {
          return range[1] + own - range[0];
        }
      }
      return own;
    } catch (IOException e) {
      return own; // the kernel has no user namespaces
    }
  }
}
