package io.regionfs.cli.placement;

import io.regionfs.daemon.admin.NodeStatus;
import java.util.List;
import java.util.Optional;

/** Names what a drain leaves on a host of a cluster that was set up by hand. */
final class DrainWarnings {
  private DrainWarnings() {}

  static List<String> of(NodeStatus status, String name) {
    return status.nodes().stream()
        .filter(host -> host.alive() && host.name().equals(name))
        .flatMap(host -> of(status.metadata().replicas(), name, host.rpcAddress()).stream())
        .toList();
  }

  /** A replica counts as the host's if it has the IP address of the host's node. */
  static Optional<String> of(List<NodeStatus.Replica> replicas, String name, String address) {
    if (replicas.stream().anyMatch(replica -> replica.address().equals(address))) {
      return Optional.of(
          "the mount of %s runs the metadata service, which cannot move: all hosts wait from its unmount until it is mounted again with the same --state-dir and --listen"
              .formatted(name));
    }
    String ip = address.substring(0, address.lastIndexOf(':') + 1);
    List<NodeStatus.Replica> others =
        replicas.stream().filter(replica -> !replica.address().startsWith(ip)).toList();
    if (others.size() == replicas.size()) {
      return Optional.empty();
    }
    boolean spare =
        2 * others.stream().filter(NodeStatus.Replica::reachable).count() > replicas.size();
    return Optional.of(
        name
            + " runs a metadata replica, which stays there: "
            + (spare
                ? "start it again before you stop another one"
                : "all hosts wait while it is stopped, and all files depend on its state directory"));
  }
}
