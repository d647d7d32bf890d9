package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares this host's cached copies with their files: every few seconds while it has any, when a
 * host has ended, and when a reader has found a file lost. A round
 *
 * <ol>
 *   <li>holds the whole copies of files whose hosts have ended, so that they are not evicted,
 *   <li>announces copies to their trackers, except those that are being fetched: a new tracker
 *       could put such a one before the host that it waits for,
 *   <li>asks the primaries which of the files they do not have, and the service about only these,
 *   <li>evicts the copies of removed files, and has {@link Restores} bring back lost ones.
 * </ol>
 *
 * <p>It looks only at the copies that are new or in doubt, so a data set at rest costs one call to
 * each tracker.
 */
final class CopyAudit implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CopyAudit.class);

  /** So that one run serves the events of many files. */
  private static final Duration SOON = Duration.ofMillis(200);

  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long LONGEST_PAUSE_NANOS = Tracker.MEMORY.dividedBy(3).toNanos();

  /** A pause is this many times as long as the round before it. */
  private static final int IDLE_FACTOR = 20;

  private static final int THREADS = 8;

  private final Environment environment;
  private final MetadataClient metadata;
  private final CachedCopies cached;
  private final FetchContext context;
  private final Fetches fetches;
  private final Prefetches prefetches;
  private final Peers peers;
  private final Departures departures;
  private final Restores restores;
  private final Announcements announcements;
  private final Workers workers;
  private final DeferredTask round;

  /** Also runs during a long round. */
  private final DeferredTask hostCheck;

  /** The copies that the next round looks at, also evicted ones. */
  private final Set<CachedCopy> due = Collections.synchronizedSet(new LinkedHashSet<>());

  /** The {@link CacheHost#lenders} of the last round; empty unless that has ended well. */
  private volatile Map<NodeId, Long> audited = Map.of();

  /** Completes at the end of the next round that begins. */
  private final AtomicReference<CompletableFuture<Void>> nextRound =
      new AtomicReference<>(new CompletableFuture<>());

  /** Only for {@link #checkHosts}. */
  private Set<NodeId> living = Set.of();

  private volatile Duration pause = Duration.ofNanos(SHORTEST_PAUSE_NANOS);

  CopyAudit(FetchContext context, Fetches fetches, Prefetches prefetches) {
    CacheHost host = context.host();
    this.fetches = fetches;
    this.prefetches = prefetches;
    this.environment = host.environment();
    this.metadata = host.metadata();
    this.cached = host.cached();
    this.context = context;
    this.peers = context.peers();
    this.departures = new Departures(environment, peers);
    this.announcements = new Announcements(environment, peers);
    this.restores = new Restores(host, peers, departures);
    this.workers = new Workers(environment, "cache-restore", THREADS);
    this.round = new DeferredTask(environment, "cache-audit", () -> logged(this::runRound));
    this.hostCheck = new DeferredTask(environment, "cache-hosts", () -> logged(this::checkHosts));
  }

  /** Something may be left for {@link #sweep}. */
  void onUse() {
    round.runWithin(pause);
  }

  /** A round is coming, because there was a copy. */
  void onEvicted(CachedCopy copy) {
    due.add(copy);
  }

  void onAdmitted(CachedCopy copy) {
    due.add(copy);
    onUse();
    hostCheck.runWithin(SOON);
  }

  void onNodesChanged() {
    hostCheck.runWithin(Duration.ZERO);
  }

  /** Completes when the present trackers know of this host's copies. May wait for the service. */
  CompletableFuture<Void> announceAll() {
    if (cached.all().isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    metadata.distrustRecentNodes(); // the caller may have heard of a change first
    if (context.host().lenders().equals(audited)) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> ended = Objects.requireNonNull(nextRound.get());
    round.runWithin(Duration.ZERO);
    return ended;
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
      cached.all().forEach(copy -> holdUnless(now::contains, copy));
      round.runWithin(SOON);
    }
  }

  void holdIfHostsAway(CachedCopy copy) {
    holdUnless(metadata::isAlive, copy);
  }

  private void holdUnless(Predicate<NodeId> alive, CachedCopy copy) {
    if (copy.canRestore()
        && copy.file().layout().parts().stream()
            .anyMatch(part -> part.upToDate().stream().noneMatch(alive))) {
      copy.setLastCopy(true);
      due.add(copy);
    }
  }

  /** Another host has found the file lost. Returns whether this host takes care of it. */
  boolean promiseRestore(InodeId inode) {
    CachedCopy copy = cached.find(inode);
    if (copy == null || !copy.canRestore() || restores.hasFailed(copy)) {
      return false;
    }
    copy.setLastCopy(true);
    restores.demand(copy);
    due.add(copy);
    round.runWithin(SOON);
    return copy.isWhole() && !copy.isEvicted();
  }

  private void runRound() {
    long start = environment.nanos();
    boolean leftOver = true;
    CompletableFuture<Void> ended = nextRound.getAndSet(new CompletableFuture<>());
    try {
      leftOver = sweep();
      if (!cached.all().isEmpty() || !due.isEmpty()) {
        hostCheck.runWithin(Duration.ZERO); // the service may not have answered the last one
        auditDue();
      }
    } finally {
      ended.complete(null);
      long nanos = Math.max(SHORTEST_PAUSE_NANOS, IDLE_FACTOR * (environment.nanos() - start));
      pause = Duration.ofNanos(Math.min(nanos, LONGEST_PAUSE_NANOS));
      if (leftOver || !cached.all().isEmpty() || !due.isEmpty()) {
        round.runWithin(pause);
      }
    }
  }

  /** Frees what finished fetches and silent hosts have left. Returns whether more is to come. */
  private boolean sweep() {
    boolean fetching = fetches.sweep();
    peers.tracker().forgetSilent();
    return prefetches.forgetAbandoned() || fetching || !peers.tracker().isEmpty();
  }

  private void auditDue() {
    Map<NodeId, Long> lenders = context.host().lenders();
    Set<CachedCopy> copies = new LinkedHashSet<>(List.copyOf(due));
    copies.forEach(due::remove);
    if (!lenders.equals(audited)) {
      announcements.endSessions();
      copies.addAll(cached.all());
    }
    audited = Map.of();
    Set<NodeId> unaware = announcements.renewSessions(copies);
    List<NodeId> hosts = peers.living();
    if (!unaware.isEmpty()) {
      cached.all().stream()
          .filter(one -> unaware.contains(peers.trackerOf(one, hosts)))
          .forEach(copies::add);
    }
    announcements.withdraw(copies.stream().filter(CachedCopy::isEvicted).toList());
    copies.removeIf(CachedCopy::isEvicted);
    copies.stream().filter(one -> !isAtRest(one, hosts)).forEach(due::add);
    audit(List.copyOf(copies));
    audited = lenders;
  }

  /**
   * Whether the copy can be announced, and its cache or its tracker will show if the file is gone.
   */
  private boolean isAtRest(CachedCopy copy, List<NodeId> hosts) {
    Attributes file = copy.file();
    return !fetches.isFetching(copy)
        && (file.hasOrigin() || (hosts.contains(file.home()) && !file.layout().hasSeveralParts()));
  }

  private void audit(List<CachedCopy> copies) {
    announcements.announce(
        copies.stream().filter(one -> one.isWhole() || !fetches.isFetching(one)).toList());
    Set<CachedCopy> lost = ConcurrentHashMap.newKeySet();
    Set<CachedCopy> suspects = suspects(copies);
    due.addAll(suspects);
    forEach(suspects, copy -> examine(copy, lost));
    suspects.retainAll(lost);
    suspects.removeIf(copy -> !restores.takeDemand(copy) && restores.awaitsHosts(copy));
    cached.countHeld(); // a restore must not count on evicting the last copies
    forEach(restores.leftToThisHost(suspects), restores::restore);
  }

  /** Those whose file may be removed, moved or lost. */
  private Set<CachedCopy> suspects(List<CachedCopy> copies) {
    Set<CachedCopy> suspects = new LinkedHashSet<>(context.origins().suspects(copies));
    Map<NodeId, List<InodeId>> byPrimary = new HashMap<>();
    for (CachedCopy copy : copies) {
      if (copy.isLastCopy() || context.host().needsNoCopy(copy.file())) {
        suspects.add(copy);
      } else if (!copy.file().hasOrigin()) {
        for (NodeId host : copy.file().layout().primaries()) {
          byPrimary.computeIfAbsent(host, key -> new ArrayList<>()).add(copy.inode());
        }
      }
    }
    peers.living().stream().filter(byPrimary::containsKey).forEach(departures::watch);
    byPrimary.forEach((host, inodes) -> {
      if (!peers.inBatches(
          host, inodes, some -> suspects.addAll(copiesOf(restores.missingAt(host, some))))) {
        due.addAll(copiesOf(inodes));
      }
    });
    return suspects;
  }

  private List<CachedCopy> copiesOf(List<InodeId> inodes) {
    return inodes.stream().map(cached::find).filter(Objects::nonNull).toList();
  }

  private void examine(CachedCopy copy, Set<CachedCopy> lost) {
    Attributes file;
    try {
      file = metadata.attributes(copy.inode());
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      copy.setLastCopy(false);
      var _ = cached.evict(copy);
      return;
    }
    if (!copy.isOf(file)) {
      var _ = cached.evict(copy);
      return;
    }
    copy.seen(file);
    boolean last = copy.canRestore() && restores.isLost(file);
    copy.setLastCopy(last);
    if (copy.isLastCopy() && last) {
      lost.add(copy);
    } else if (context.host().needsNoCopy(file)) {
      var _ = cached.evict(copy);
    }
  }

  private void forEach(Collection<CachedCopy> copies, Consumer<CachedCopy> task) {
    try {
      environment.await(
          FetchPool.forEach(copies, copy -> logged(() -> task.accept(copy)), workers));
    } catch (InterruptedException | RejectedExecutionException e) {
      throw new FsException(Errno.EINTR, "this host is leaving", e);
    }
  }

  @Override
  public void close() {
    hostCheck.close();
    round.close();
    workers.closeAndAwait(FetchPool.CLOSING);
  }
}
