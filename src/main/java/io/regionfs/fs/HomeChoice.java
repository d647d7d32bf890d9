package io.regionfs.fs;

import io.regionfs.data.Regions;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.placement.Placer;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the home of a new file: this host while it has room, then the emptiest one. A directory
 * can ask for another choice. A host that is away, is drained, changes nothing or lends no memory
 * is never chosen.
 *
 * <p>While this host has room, that costs no call. Otherwise the list of nodes is read at most once
 * a second.
 */
final class HomeChoice {
  static final String HERE = "here";
  static final String EMPTIEST = "emptiest";

  /** After a change of its leader, the service does not know how much memory the nodes lend. */
  private static final long UNKNOWN_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final Duration RETRY = Duration.ofMillis(100);

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final NodeId self;

  HomeChoice(Environment environment, Metadata metadata, Regions regions, NodeId self) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.self = self;
  }

  /**
   * @param wish {@link #HERE}, {@link #EMPTIEST}, the name of a host, or empty
   */
  NodeId choose(String wish) {
    return switch (wish) {
      case "", HERE -> here();
      case EMPTIEST -> emptiest();
      default -> named(wish);
    };
  }

  boolean takesFiles(NodeId host) {
    return metadata.recentNodes().stream()
        .anyMatch(
            node ->
                node.id().equals(host) && node.isLender() && !isUnknown(node) && !node.drained());
  }

  private NodeId here() {
    return regions.hasRoom() ? self : emptiest();
  }

  /** The named host if it has room. Otherwise, a file is made as if the directory did not ask. */
  private NodeId named(String name) {
    for (long start = environment.nanos(); true; pause()) {
      ClusterNode node =
          metadata.recentNodes().stream()
              .filter(one -> one.name().equals(name) && !one.readOnly())
              .findFirst()
              .orElse(null);
      if (node == null || node.id().equals(self) || environment.nanos() - start > UNKNOWN_NANOS) {
        return here();
      }
      if (!isUnknown(node)) { // otherwise it may be drained
        boolean hasRoom = Regions.hasRoom(node.capacityBytes(), node.usedBytes());
        return hasRoom && !node.drained() ? node.id() : here();
      }
    }
  }

  /** Other hosts than a file's home, the emptiest first. */
  List<NodeId> others(NodeId home, int most) {
    return Placer.among(metadata.recentNodes()).except(List.of(home)).emptiest(most, 0);
  }

  private static boolean isUnknown(ClusterNode node) {
    return node.fabric().isEmpty();
  }

  private NodeId emptiest() {
    long start = environment.nanos();
    while (true) {
      List<ClusterNode> nodes =
          metadata.recentNodes().stream().filter(node -> !node.readOnly()).toList();
      Optional<NodeId> chosen = Placer.among(nodes).forNewFile(environment.random());
      if (chosen.isPresent()) {
        return chosen.get();
      }
      if (nodes.stream().noneMatch(HomeChoice::isUnknown)
          || environment.nanos() - start > UNKNOWN_NANOS) {
        throw new FsException(
            Errno.ENOSPC,
            nodes.stream().anyMatch(ClusterNode::drained)
                ? "all hosts that lend memory are drained: run 'regionfs drain --undo HOST'"
                : "no living host lends memory: mount on one with --memory first");
      }
      pause();
    }
  }

  private void pause() {
    try {
      environment.sleep(RETRY);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while it looked for a home", e);
    }
  }
}
