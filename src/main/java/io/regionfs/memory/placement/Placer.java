package io.regionfs.memory.placement;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.ClusterNode;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Chooses among the hosts that lend memory. Others may take the memory first, so a chosen host can
 * still answer ENOSPC. Immutable.
 */
public final class Placer {
  /**
   * Hosts count as equally empty if the free memory of one is at least this part of the other's.
   */
  private static final double EQUALLY_EMPTY = 15.0 / 16;

  /** The emptiest first. */
  private final List<ClusterNode> hosts;

  private Placer(List<ClusterNode> hosts) {
    this.hosts = hosts;
  }

  public static Placer among(Collection<ClusterNode> nodes) {
    return new Placer(
        nodes.stream()
            .filter(node -> node.isLender() && !node.drained() && node.capacityBytes() > 0)
            .sorted(Comparator.comparingLong(ClusterNode::freeBytes).reversed())
            .toList());
  }

  public long freeBytes() {
    return hosts.stream().mapToLong(ClusterNode::freeBytes).sum();
  }

  public Placer except(Collection<NodeId> taken) {
    return new Placer(hosts.stream().filter(node -> !taken.contains(node.id())).toList());
  }

  /**
   * For stripes, backups and further parts: the hosts that have room for so many bytes each, the
   * emptiest first. There may be fewer than {@code count}.
   */
  public List<NodeId> emptiest(int count, long bytes) {
    return hosts.stream()
        .filter(node -> node.hasRoomFor(bytes))
        .limit(count)
        .map(ClusterNode::id)
        .toList();
  }

  /**
   * For the rest of a file that is being copied: all hosts, also full ones. This one comes first if
   * it has room for so many bytes, and the others follow, the emptiest first.
   */
  public List<NodeId> forCopy(NodeId self, long bytes) {
    return hosts.stream()
        .sorted(Comparator.comparing(node -> !(node.id().equals(self) && node.hasRoomFor(bytes))))
        .map(ClusterNode::id)
        .toList();
  }

  /** How large a file they can take, if each of its parts is on so many of them or on all. */
  public long roomForFile(int replicas) {
    int each = Math.min(replicas, hosts.size());
    long bytes = 0;
    for (int fullest = each - 1; each > 0 && fullest < hosts.size(); fullest += each) {
      bytes += Math.max(0, hosts.get(fullest).freeBytes());
    }
    return bytes;
  }

  /** The hosts that can take a further backup of a part, the emptiest first. */
  public List<NodeId> forRepair(long bytes) {
    return hosts.stream()
        .filter(node -> node.hasRoomForBackup(bytes))
        .map(ClusterNode::id)
        .toList();
  }

  /**
   * A random one of the equally empty hosts, so that many nodes do not all choose the same. It may
   * be full: an empty file needs no memory.
   */
  public Optional<NodeId> forNewFile(RandomGenerator random) {
    List<ClusterNode> emptiest =
        hosts.stream()
            .filter(node -> node.freeBytes() >= hosts.get(0).freeBytes() * EQUALLY_EMPTY)
            .toList();
    return emptiest.isEmpty()
        ? Optional.empty()
        : Optional.of(emptiest.get(random.nextInt(emptiest.size())).id());
  }

  /**
   * The next primary of a part that has outgrown its host. A backup of the part has its bytes
   * already, and needs room only for the new ones. A part without bytes may take a host's last
   * sixteenth, as a new file may.
   */
  public Optional<NodeId> forGrowth(Layout layout, int part, long heldBytes, long neededBytes) {
    List<NodeId> backups = layout.part(part).inSync();
    Predicate<ClusterNode> fitsWhole =
        node ->
            heldBytes == 0
                ? node.freeBytes() >= neededBytes
                : node.hasRoomFor(heldBytes + neededBytes);
    return hosts.stream()
        .filter(node ->
            backups.contains(node.id())
                ? node.hasRoomFor(neededBytes)
                : layout.partOf(node.id()) < 0 && fitsWhole.test(node))
        .findFirst()
        .map(ClusterNode::id);
  }

  /**
   * The host to which a replica moves if the operator names none: one with room, the more probably
   * the more room it has. If there is none, a backup can become the primary.
   *
   * @param from has the replica, or is being filled with one
   * @param bytes of the replica
   * @return empty if a backup is to move, and no host can take it
   * @throws FsException ENOSPC if a primary is to move, and no host can take it
   */
  public Optional<NodeId> forMove(RandomGenerator random, Layout layout, NodeId from, long bytes) {
    List<ClusterNode> others = except(layout.hosts()).except(List.of(from)).hosts;
    List<ClusterNode> possible = others.stream().filter(node -> node.freeBytes() > bytes).toList();
    if (!possible.isEmpty()) {
      return Optional.of(byFreeMemory(random, possible));
    }
    if (layout.roleOf(from) != ReplicaSet.Role.PRIMARY) {
      return Optional.empty();
    }
    List<NodeId> backups = layout.part(layout.partOf(from)).inSync();
    for (ClusterNode node : hosts) {
      if (backups.contains(node.id()) && node.freeBytes() > 0) {
        return Optional.of(node.id());
      }
    }
    throw new FsException(
        Errno.ENOSPC,
        others.isEmpty() && layout.hasSeveralParts()
            ? "all other hosts have stripes of it already: add a host"
            : "no other host has room for it");
  }

  private static NodeId byFreeMemory(RandomGenerator random, List<ClusterNode> possible) {
    long at = random.nextLong(possible.stream().mapToLong(ClusterNode::freeBytes).sum());
    for (ClusterNode node : possible) {
      at -= node.freeBytes();
      if (at < 0) {
        return node.id();
      }
    }
    throw new AssertionError("less than the sum");
  }
}
