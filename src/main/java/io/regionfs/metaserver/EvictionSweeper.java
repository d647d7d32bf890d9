package io.regionfs.metaserver;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.metaserver.ReplicatedLog.NotLeading;
import io.regionfs.metaserver.state.EvictionIndex;
import io.regionfs.metaserver.state.EvictionSweep;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.FileHealth;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.LostBytes;
import io.regionfs.threads.DaemonThreads;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link EvictionSweep}s of one term in a thread of its own, and removes the files that
 * have expired or are lost. It rests while no directory evicts.
 */
final class EvictionSweeper implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(EvictionSweeper.class);
  private static final long LONGEST_PAUSE_MILLIS = 10_000;

  /** A file outlives its time to live by at most a tenth. */
  private static final long MILLIS_PER_TTL_SECOND = 100;

  /** A pause lasts at least so many times as long as the walk before it. */
  private static final int IDLE_FACTOR = 30;

  /** The same if something has asked for the next sweep. */
  private static final int BUSY_FACTOR = 3;

  /** In this time, a host with a cached replica of a lost sealed file has restored it. */
  private static final long RESTORE_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final Replica replica;
  private final EvictionIndex index;
  private final Evictor evictor;
  private final DelegationRecalls delegations;
  private final LongSupplier clock;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("eviction-sweeps"));

  /** Living hosts that lack the bytes of a file. A report ends with the version of the layout. */
  private final Map<Long, Missing> missing = new ConcurrentHashMap<>();

  /** Until when lost sealed files stay, by System.nanoTime. */
  private final Map<Long, Long> restorableUntil = new ConcurrentHashMap<>();

  /** Files that were removed with their host, and that may still be open. */
  private final Set<Long> vanished = ConcurrentHashMap.newKeySet();

  /** Sweeps that were asked for, and recalls of directories, that have not ended. */
  private final AtomicInteger unfinished = new AtomicInteger();

  /** Completes after the sweep that was asked for and has not begun. */
  private final AtomicReference<@Nullable CompletableFuture<Void>> asked = new AtomicReference<>();

  private volatile long notBefore = System.nanoTime();

  /** Only the thread uses it. */
  private @Nullable Future<?> periodic;

  private record Missing(long layoutVersion, Set<NodeId> hosts) {}

  /**
   * @param clock the time of day, in nanoseconds since 1970
   */
  EvictionSweeper(
      Replica replica,
      EvictionIndex index,
      Evictor evictor,
      DelegationRecalls delegations,
      LongSupplier clock) {
    this.replica = replica;
    this.index = index;
    this.evictor = evictor;
    this.delegations = delegations;
    this.clock = clock;
  }

  /** Asks for a sweep, and does not wait. The result completes when the sweep has ended. */
  @CanIgnoreReturnValue
  CompletableFuture<Void> soon() {
    CompletableFuture<Void> mine = new CompletableFuture<>();
    CompletableFuture<Void> earlier = asked.compareAndExchange(null, mine);
    if (earlier != null) {
      return earlier;
    }
    unfinished.incrementAndGet();
    Runnable task =
        () -> {
          asked.set(null);
          sweep();
          unfinished.decrementAndGet();
          mine.complete(null);
        };
    try {
      var unused = thread.schedule(task, notBefore - System.nanoTime(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      mine.completeExceptionally(new NotLeading("this replica led before"));
    }
    return mine;
  }

  /** Whether the index is about to get further files. */
  boolean isBehind() {
    return unfinished.get() > 0;
  }

  private void sweep() {
    long pause = LONGEST_PAUSE_MILLIS;
    try {
      long start = System.nanoTime();
      EvictionSweep sweep =
          replica.read(names -> new EvictionSweep(names, index, clock.getAsLong(), this::isLost));
      while (replica.<Boolean>read(sweep::step)) {
        if (Thread.interrupted()) {
          throw new InterruptedException();
        }
      }
      long took = System.nanoTime() - start;
      notBefore = System.nanoTime() + BUSY_FACTOR * took;
      pause =
          Math.min(pause / MILLIS_PER_TTL_SECOND, sweep.shortestTtlSeconds())
              * MILLIS_PER_TTL_SECOND;
      pause = Math.max(pause, IDLE_FACTOR * TimeUnit.NANOSECONDS.toMillis(took));
      recall(sweep.delegated());
      remove(sweep);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over
    } catch (RuntimeException e) {
      LOG.warn("Expired and lost files are removed later: {}", Proposals.cause(e).toString());
    }
    again(pause);
  }

  private void remove(EvictionSweep sweep) throws InterruptedException {
    sweep.lost().forEach(victim -> vanished.add(victim.getInode()));
    List<Long> lost = evictor.evict(EvictReason.EVICT_REASON_LOST, sweep.lost(), 0);
    if (!lost.isEmpty()) {
      LOG.info("{} files of lost hosts were evicted", lost.size());
    }
    var unused = evictor.evict(EvictReason.EVICT_REASON_AGE, sweep.expired(), 0);
    vanished.removeIf(this::isGone);
    missing.keySet().removeIf(this::isGone);
    restorableUntil.keySet().removeIf(this::isGone);
  }

  private boolean isGone(long file) {
    return replica.read(names -> names.isGone(file));
  }

  private void again(long pauseMillis) {
    if (periodic != null) {
      periodic.cancel(false);
    }
    try {
      if (replica.<Boolean>read(EvictionIndex::isNeeded)) {
        periodic = thread.schedule(this::sweep, pauseMillis, TimeUnit.MILLISECONDS);
      }
    } catch (RejectedExecutionException e) {
      LOG.debug("The term is over", e);
    }
  }

  /** If their holder is away, the next sweep asks again. */
  private void recall(List<Long> directories) {
    if (!directories.isEmpty()) {
      unfinished.incrementAndGet();
      var unused =
          delegations
              .afterReturn(0, directories, () -> soon().thenApply(swept -> FixedReplies.DONE))
              .whenComplete((reply, failure) -> unfinished.decrementAndGet());
    }
  }

  /** While no node lives, nobody can get EIO, and the hosts may all come back with their files. */
  private boolean isLost(long file, Layout layout) {
    Missing report = missing.get(file);
    Set<NodeId> without =
        report != null && report.layoutVersion == layout.version() ? report.hosts : Set.of();
    return replica.read(
        names -> {
          Function<NodeId, FileHealth.Bytes> bytes =
              host ->
                  names.nodes().isLiving(host.value()) && !without.contains(host)
                      ? FileHealth.Bytes.PRESENT
                      : FileHealth.Bytes.LOST;
          if (FileHealth.of(layout, bytes).health().isReadable()
              || names.nodes().all().stream().noneMatch(Nodes.Member::isLiving)) {
            restorableUntil.remove(file);
            return false;
          }
          long now = System.nanoTime();
          return !names.isSealed(file)
              || now - restorableUntil.computeIfAbsent(file, key -> now + RESTORE_NANOS) >= 0;
        });
  }

  /** Notes which files a host lacks. The result completes when those that may go are gone. */
  CompletableFuture<Void> reported(LostBytes report) {
    NodeId host = new NodeId(report.getHost());
    boolean any = false;
    for (long file : report.getInodesList()) {
      if (isBehind() || index.contains(file)) {
        Missing now =
            new Missing(
                replica.<Layout>read(names -> names.layoutOf(file)).version(), Set.of(host));
        missing.merge(file, now, EvictionSweeper::both);
        any = true;
      }
    }
    return any ? soon() : CompletableFuture.completedFuture(null);
  }

  private static Missing both(Missing earlier, Missing later) {
    Set<NodeId> hosts = new HashSet<>(later.hosts);
    if (earlier.layoutVersion == later.layoutVersion) {
      hosts.addAll(earlier.hosts);
    }
    return new Missing(later.layoutVersion, hosts);
  }

  /** Whether an open file that gives EIO has lost all its names with its host, by now. */
  CompletableFuture<Boolean> hasVanished(long file) {
    restorableUntil.put(file, System.nanoTime()); // the reader has found no cached replica
    return (index.contains(file) ? soon() : CompletableFuture.<Void>completedFuture(null))
        .thenApply(
            swept ->
                vanished.contains(file) && replica.<Boolean>read(names -> !names.hasName(file)));
  }

  /** Does not wait. */
  @Override
  public void close() {
    thread.shutdownNow();
    CompletableFuture<Void> waiting = asked.get();
    if (waiting != null) {
      waiting.completeExceptionally(new NotLeading("this replica led before"));
    }
  }
}
