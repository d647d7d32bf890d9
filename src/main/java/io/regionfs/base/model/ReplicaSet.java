package io.regionfs.base.model;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The hosts of one part of a file: a primary, which orders all changes of the part, and its
 * backups. See {@link Layout}.
 *
 * @param inSync the backups that have every acknowledged change. Only these can become the primary
 * @param syncing the backups that are still being filled
 * @param wanted on how many hosts the part should be, the primary included; at least 1
 * @param start the offset in the file at which the part's component begins
 */
public record ReplicaSet(
    NodeId primary, List<NodeId> inSync, List<NodeId> syncing, int wanted, long start) {
  /** The largest number of replicas that can be asked for. */
  public static final int MOST_WANTED = 3;

  /** What a host is for a part. */
  public enum Role {
    PRIMARY,
    IN_SYNC,
    SYNCING,
    NONE
  }

  public ReplicaSet {
    inSync = List.copyOf(inSync);
    syncing = List.copyOf(syncing);
  }

  /** A part of the file's first component. */
  public ReplicaSet(NodeId primary, List<NodeId> inSync, List<NodeId> syncing, int wanted) {
    this(primary, inSync, syncing, wanted, 0);
  }

  /** A part of the file's first component, without backups. */
  public static ReplicaSet of(NodeId primary) {
    return of(primary, 0);
  }

  /** A part without backups. */
  public static ReplicaSet of(NodeId primary, long start) {
    return new ReplicaSet(primary, List.of(), List.of(), 1, start);
  }

  public Role roleOf(NodeId node) {
    if (primary.equals(node)) {
      return Role.PRIMARY;
    }
    return inSync.contains(node) ? Role.IN_SYNC : syncing.contains(node) ? Role.SYNCING : Role.NONE;
  }

  /** The primary, then the backups in sync, then the syncing ones. */
  public List<NodeId> hosts() {
    return joined(upToDate(), syncing);
  }

  /** The hosts that have every acknowledged change: the primary, then the backups in sync. */
  public List<NodeId> upToDate() {
    return joined(List.of(primary), inSync);
  }

  public boolean hasBackups() {
    return !inSync.isEmpty() || !syncing.isEmpty();
  }

  /** Whether the part has backups, or should have some. */
  public boolean isReplicated() {
    return wanted > 1 || hasBackups();
  }

  /** Whether fewer replicas are up to date than are wanted. */
  public boolean lacksReplicas() {
    return inSync.size() + 1 < wanted;
  }

  /** With this host as a backup that is being filled, also if it was in sync. */
  public ReplicaSet withSyncing(NodeId node) {
    return new ReplicaSet(
        primary, except(inSync, node), joined(except(syncing, node), List.of(node)), wanted, start);
  }

  /** With this host as a backup in sync. */
  public ReplicaSet withInSync(NodeId node) {
    return inSync.contains(node) ? this : withInSync(joined(inSync, List.of(node)));
  }

  /** With exactly these backups in sync. */
  public ReplicaSet withInSync(List<NodeId> nodes) {
    List<NodeId> others = syncing.stream().filter(node -> !nodes.contains(node)).toList();
    return new ReplicaSet(primary, nodes, others, wanted, start);
  }

  /** Without this backup. */
  public ReplicaSet without(NodeId node) {
    return new ReplicaSet(primary, except(inSync, node), except(syncing, node), wanted, start);
  }

  /** With this host as the primary. The former primary becomes the last backup in sync. */
  public ReplicaSet promote(NodeId node) {
    if (node.equals(primary)) {
      return this;
    }
    List<NodeId> backups = joined(except(inSync, node), List.of(primary));
    return new ReplicaSet(node, backups, except(syncing, node), wanted, start);
  }

  public ReplicaSet withWanted(int number) {
    return new ReplicaSet(primary, inSync, syncing, number, start);
  }

  private static List<NodeId> except(List<NodeId> nodes, NodeId node) {
    return nodes.stream().filter(other -> !other.equals(node)).toList();
  }

  private static List<NodeId> joined(List<NodeId> first, List<NodeId> second) {
    if (second.isEmpty()) {
      return first;
    }
    List<NodeId> all = new ArrayList<>(first);
    all.addAll(second);
    return List.copyOf(all);
  }

  // See InodeId.
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ReplicaSet set
        && primary.equals(set.primary)
        && wanted == set.wanted
        && start == set.start
        && same(inSync, set.inSync)
        && same(syncing, set.syncing);
  }

  private static boolean same(List<NodeId> one, List<NodeId> other) {
    return one.isEmpty() ? other.isEmpty() : one.equals(other);
  }

  @Override
  public int hashCode() {
    int backups = hasBackups() ? 31 * inSync.hashCode() + syncing.hashCode() : 0;
    return 31 * (31 * (31 * primary.value() + backups) + wanted) + Long.hashCode(start);
  }
}
