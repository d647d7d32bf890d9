package io.regionfs.cache;

import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.threads.DeferredTask;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares this host's cached replicas with their files: every few seconds while it has any, when a
 * host has ended, and when a reader has found a file lost. A round
 *
 * <ol>
 *   <li>holds the whole replicas of files whose hosts have ended, so that they are not evicted,
 *   <li>announces replicas to their trackers, except those that are being fetched: a new tracker
 *       could put such a one before the host that it waits for,
 *   <li>asks the primaries which of the files they do not have, and the service about only these,
 *   <li>evicts the replicas of removed files, and has {@link Restores} bring back lost ones.
 * </ol>
 *
 * <p>It looks only at the replicas that are new or in doubt, so a data set at rest costs one call
 * to each tracker.
 */
final class ReplicaAudit implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaAudit.class);

  /** So that one run serves the events of many files. */
  private static final Duration SOON = Duration.ofMillis(200);

  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long LONGEST_PAUSE_NANOS = Tracker.MEMORY.dividedBy(3).toNanos();

  /** A pause is this many times as long as the round before it. */
  private static final int IDLE_FACTOR = 20;

  private static final int THREADS = 8;

  private final Environment environment;
  private final MetadataClient metadata;
  private final CachedReplicas cached;
  private final SealedFiles files;
  private final Peers peers;
  private final Departures departures;
  private final Restores restores;
  private final Announcements announcements;
  private final Workers workers;
  private final DeferredTask round;

  /** Also runs during a long round. */
  private final DeferredTask hostCheck;

  /** The replicas that the next round looks at, also evicted ones. */
  private final Set<CachedReplica> due = Collections.synchronizedSet(new LinkedHashSet<>());

  /**
   * The lenders with their memory, which decide on trackers; empty unless the last round has ended
   * well.
   */
  private Map<NodeId, Long> audited = Map.of();

  /** Only for {@link #checkHosts}. */
  private Set<NodeId> living = Set.of();

  private volatile Duration pause = Duration.ofNanos(SHORTEST_PAUSE_NANOS);

  ReplicaAudit(SealedFiles.Host host, SealedFiles files) {
    this.environment = host.environment();
    this.metadata = host.metadata();
    this.cached = host.memory().cached();
    this.files = files;
    this.peers = files.peers();
    this.departures = new Departures(environment, peers);
    this.announcements = new Announcements(environment, peers);
    this.restores = new Restores(host, peers, departures);
    this.workers = new Workers(environment, "cache-restore", THREADS);
    this.round = new DeferredTask(environment, "cache-audit", () -> logged(this::runRound));
    this.hostCheck = new DeferredTask(environment, "cache-hosts", () -> logged(this::checkHosts));
  }

  /** Something may be left for {@link SealedFiles#sweep}. */
  void onUse() {
    round.runWithin(pause);
  }

  /** A round is coming, because there was a replica. */
  void onEvicted(CachedReplica replica) {
    due.add(replica);
  }

  void onAdmitted(CachedReplica replica) {
    due.add(replica);
    onUse();
    hostCheck.runWithin(SOON);
  }

  void onNodesChanged() {
    hostCheck.runWithin(Duration.ZERO);
  }

  Departures departures() {
    return departures;
  }

  private static void logged(Runnable task) {
    try {
      task.run();
    } catch (FsException e) {
      LOG.debug("Cached copies are looked after again soon: {}", e.getMessage());
    } catch (RuntimeException e) {
      LOG.error("Cached copies are looked after again soon", e);
    }
  }

  private void checkHosts() {
    if (cached.all().isEmpty()) {
      return;
    }
    Set<NodeId> now =
        metadata.steadyNodes().stream()
            .filter(ClusterNode::isLender)
            .map(ClusterNode::id)
            .collect(Collectors.toSet());
    if (!now.equals(living)) {
      if (!living.isEmpty()) {
        now.stream().filter(host -> !living.contains(host)).forEach(departures::joined);
      }
      living = now;
      cached.all().forEach(replica -> holdUnless(now::contains, replica));
      round.runWithin(SOON);
    }
  }

  void holdIfHostsAway(CachedReplica replica) {
    holdUnless(metadata::isAlive, replica);
  }

  private void holdUnless(Predicate<NodeId> alive, CachedReplica replica) {
    if (replica.canRestore()
        && replica.file().layout().parts().stream()
            .anyMatch(part -> part.upToDate().stream().noneMatch(alive))) {
      replica.setLastCopy(true);
      due.add(replica);
    }
  }

  /** Another host has found the file lost. Returns whether this host takes care of it. */
  boolean promiseRestore(InodeId inode) {
    CachedReplica replica = cached.find(inode);
    if (replica == null || !replica.canRestore() || restores.hasFailed(replica)) {
      return false;
    }
    replica.setLastCopy(true);
    restores.demand(replica);
    due.add(replica);
    round.runWithin(SOON);
    return replica.isWhole() && !replica.isEvicted();
  }

  private void runRound() {
    long start = environment.nanos();
    boolean leftOver = true;
    try {
      leftOver = files.sweep();
      if (!cached.all().isEmpty() || !due.isEmpty()) {
        hostCheck.runWithin(Duration.ZERO); // the service may not have answered the last one
        auditDue();
      }
    } finally {
      long nanos = Math.max(SHORTEST_PAUSE_NANOS, IDLE_FACTOR * (environment.nanos() - start));
      pause = Duration.ofNanos(Math.min(nanos, LONGEST_PAUSE_NANOS));
      if (leftOver || !cached.all().isEmpty() || !due.isEmpty()) {
        round.runWithin(pause);
      }
    }
  }

  private void auditDue() {
    Map<NodeId, Long> lenders =
        metadata.steadyNodes().stream()
            .filter(ClusterNode::isLender)
            .collect(Collectors.toMap(ClusterNode::id, ClusterNode::capacityBytes));
    Set<CachedReplica> replicas = new LinkedHashSet<>(List.copyOf(due));
    replicas.forEach(due::remove);
    if (!lenders.equals(audited)) {
      announcements.endSessions();
      replicas.addAll(cached.all());
    }
    audited = Map.of();
    Set<NodeId> unaware = announcements.renewSessions(replicas);
    List<NodeId> hosts = peers.living();
    if (!unaware.isEmpty()) {
      cached.all().stream()
          .filter(one -> unaware.contains(peers.trackerOf(one.file(), hosts)))
          .forEach(replicas::add);
    }
    announcements.withdraw(replicas.stream().filter(CachedReplica::isEvicted).toList());
    replicas.removeIf(CachedReplica::isEvicted);
    replicas.stream().filter(one -> !isAtRest(one, hosts)).forEach(due::add);
    audit(List.copyOf(replicas));
    audited = lenders;
  }

  /**
   * Whether the replica can be announced, and its cache or its tracker will show if the file is
   * gone.
   */
  private boolean isAtRest(CachedReplica replica, List<NodeId> hosts) {
    Attributes file = replica.file();
    return !files.isFetching(replica)
        && (file.hasOrigin() || (hosts.contains(file.home()) && !file.layout().hasSeveralParts()));
  }

  private void audit(List<CachedReplica> replicas) {
    announcements.announce(
        replicas.stream().filter(one -> one.isWhole() || !files.isFetching(one)).toList());
    Set<CachedReplica> lost = ConcurrentHashMap.newKeySet();
    Set<CachedReplica> suspects = suspects(replicas);
    due.addAll(suspects);
    forEach(suspects, replica -> examine(replica, lost));
    suspects.retainAll(lost);
    suspects.removeIf(replica -> !restores.takeDemand(replica) && restores.awaitsHosts(replica));
    cached.countHeld(); // a restore must not count on evicting the last copies
    forEach(restores.leftToThisHost(suspects), restores::restore);
  }

  /** Those whose file may be removed, moved or lost. */
  private Set<CachedReplica> suspects(List<CachedReplica> replicas) {
    Set<CachedReplica> suspects = new LinkedHashSet<>(files.origins().suspects(replicas));
    Map<NodeId, List<InodeId>> byPrimary = new HashMap<>();
    for (CachedReplica replica : replicas) {
      if (replica.isLastCopy() || files.needsNoReplica(replica.file())) {
        suspects.add(replica);
      } else if (!replica.file().hasOrigin()) {
        for (NodeId host : replica.file().layout().primaries()) {
          byPrimary.computeIfAbsent(host, key -> new ArrayList<>()).add(replica.inode());
        }
      }
    }
    peers.living().stream().filter(byPrimary::containsKey).forEach(departures::watch);
    byPrimary.forEach(
        (host, inodes) -> {
          if (!peers.inBatches(
              host, inodes, some -> suspects.addAll(replicasOf(restores.missingAt(host, some))))) {
            due.addAll(replicasOf(inodes));
          }
        });
    return suspects;
  }

  private List<CachedReplica> replicasOf(List<InodeId> inodes) {
    return inodes.stream().map(cached::find).filter(Objects::nonNull).toList();
  }

  private void examine(CachedReplica replica, Set<CachedReplica> lost) {
    Attributes file;
    try {
      file = metadata.attributes(replica.inode());
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      replica.setLastCopy(false);
      boolean unused = cached.evict(replica);
      return;
    }
    replica.seen(file);
    boolean last = replica.canRestore() && restores.isLost(file);
    replica.setLastCopy(last);
    if (replica.isLastCopy() && last) {
      lost.add(replica);
    } else if (files.needsNoReplica(file)) {
      boolean unused = cached.evict(replica);
    }
  }

  private void forEach(Collection<CachedReplica> replicas, Consumer<CachedReplica> task) {
    try {
      environment.await(
          SealedFiles.forEach(replicas, replica -> logged(() -> task.accept(replica)), workers));
    } catch (InterruptedException | RejectedExecutionException e) {
      throw new FsException(Errno.EINTR, "this node is leaving", e);
    }
  }

  @Override
  public void close() {
    hostCheck.close();
    round.close();
    workers.closeAndAwait(SealedFiles.CLOSING);
  }
}
