package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.ReplicaSet.Role;
import io.regionfs.metadata.Metadata;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Knows from the committed log and from the losses of power which hosts and copies are missing. */
final class Outages {
  /** Nodes keep the list of members for a while, and it may have been on its way for as long. */
  private static final long NEWS_NANOS = 2 * Metadata.RECENT_NODES.toNanos();

  final BufferedFiles buffers;

  private final SimulatedCluster cluster;
  private final Consensus consensus;
  private final Set<NodeId> expired = new HashSet<>();
  private final Map<NodeId, Long> returnedAt = new HashMap<>();

  /** Hosts that have lost power and have not started again. */
  private final Set<NodeHost> blank = new LinkedHashSet<>();

  /** Copies that the service still lists, although their host has lost power. */
  private final Set<Copy> wiped = new HashSet<>();

  /** Copies that were wiped before they were listed. That command may still be on its way. */
  private final Set<Copy> wipedEarly = new HashSet<>();

  private final Set<InodeId> lost = new HashSet<>();

  /** The files whose backups are promised. */
  private final Set<InodeId> promised = new HashSet<>();

  /** The node that has lost its lease before a second one had joined, until it is back. */
  private NodeId lostAlone = NodeId.NONE;

  private record Copy(InodeId file, NodeId host) {}

  Outages(SimulatedCluster cluster) {
    this.cluster = cluster;
    this.buffers = new BufferedFiles(cluster);
    this.consensus = cluster.consensus;
    consensus.afterEachCommit(this::update);
  }

  void onPowerLoss(NodeHost host) {
    blank.add(host);
    for (InodeId file : consensus.view().files()) {
      if (has(host, file)) {
        wipedEarly.add(new Copy(file, host.id()));
      }
    }
    update();
  }

  /** The open or mknod that creates the file has returned, or a write to it has. */
  void onPromised(InodeId file) {
    promised.add(file);
  }

  private void update() {
    for (NodeHost host : cluster.nodes) {
      NodeId id = host.id();
      if (!id.equals(NodeId.NONE) && !consensus.isLiving(id)) {
        expired.add(id);
        if (cluster.nodes.stream().filter(one -> !one.id().equals(NodeId.NONE)).count() == 1) {
          lostAlone = id;
        }
      } else if (expired.remove(id)) {
        lostAlone = lostAlone.equals(id) ? NodeId.NONE : lostAlone;
        returnedAt.put(id, cluster.scheduler.now());
      }
    }
    blank.removeIf(NodeHost::isUp);
    for (NodeHost host : blank) {
      consensus.view().files().forEach(file -> wiped.add(new Copy(file, host.id())));
    }
    wipedEarly.removeIf(this::isMadeAgain);
    wipedEarly.stream().filter(this::isListed).forEach(wiped::add);
    wipedEarly.removeIf(this::isListed);
    wiped.removeIf(copy -> !isListed(copy));
    for (Copy copy : wiped) {
      if (hasPartOnlyAt(copy.file, host -> isMissing(copy.file, host))) {
        lost.add(copy.file);
      }
    }
  }

  private boolean isListed(Copy copy) {
    return copiesOf(copy.file).anyMatch(part -> part.contains(copy.host));
  }

  private boolean isMadeAgain(Copy copy) {
    NodeHost host = cluster.host(copy.host);
    return host.isUp() && has(host, copy.file);
  }

  private static boolean has(NodeHost host, InodeId file) {
    return host.lent().heldCopies().has(file) || host.lent().findOrNull(file) != null;
  }

  private boolean isMissing(InodeId file, NodeId host) {
    return wiped.contains(new Copy(file, host)) || isNotMadeYet(file, host);
  }

  /**
   * In a delegated directory, a file's first layout lists its backups while the command is still on
   * its way to them. The file is replicated only when the creating call returns. The layout's
   * version does not tell, because a home that restarts raises it before it reaches its backups.
   */
  private boolean isNotMadeYet(InodeId file, NodeId backup) {
    if (promised.contains(file) || consensus.layoutOf(file).roleOf(backup) != Role.IN_SYNC) {
      return false;
    }
    NodeHost host = cluster.host(backup);
    return host.isUp() && !has(host, file);
  }

  private Stream<List<NodeId>> copiesOf(InodeId file) {
    return consensus.layoutOf(file).parts().stream().map(ReplicaSet::upToDate);
  }

  private boolean hasPartOnlyAt(InodeId file, Predicate<NodeId> hosts) {
    return copiesOf(file).anyMatch(part -> part.stream().allMatch(hosts));
  }

  /** Whether the host has no lease, or not everybody can know of its new one. */
  boolean isAway(NodeId host) {
    Long returned = returnedAt.get(host);
    return expired.contains(host)
        || (returned != null && cluster.scheduler.now() - returned < NEWS_NANOS);
  }

  /**
   * @param lostLeases as the node had counted them before
   */
  boolean hasLostLease(NodeHost.Node node, long lostLeases) {
    return node.membership().lostLeases() != lostLeases || isAway(node.membership().node());
  }

  /** Whether losses of power have ever taken all copies of a part. */
  boolean isLost(InodeId file) {
    return lost.contains(file);
  }

  /** See {@link Cause#COPIES_AWAY}. */
  boolean areCopiesAway(InodeId file) {
    return isLost(file) || hasPartOnlyAt(file, host -> isAway(host) || isMissing(file, host));
  }

  /** See {@link Cause#HOLDER_AWAY}. */
  boolean isHolderAway(InodeId inode) {
    return !expired.isEmpty()
        && consensus.view().wayUp(inode).stream().anyMatch(this::mayBeBlocked);
  }

  private boolean mayBeBlocked(InodeId inode) {
    NodeId holder = consensus.holderOf(inode);
    if (!expired.contains(holder)) {
      return false;
    }
    List<NodeId> backups = consensus.view().journalBackups(holder);
    return backups.isEmpty()
        ? holder.equals(lostAlone) || !consensus.view().leadsToOthersThan(holder, inode)
        : backups.stream().allMatch(host -> isAway(host) || cluster.host(host).hasLostMemory());
  }
}
