package io.regionfs.metadata.server.eviction;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.server.term.Passes;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EvictionIndex;
import io.regionfs.metadata.state.EvictionSweep;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.LostBytes;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link EvictionSweep}s of one term, and removes the files that have expired or are lost.
 * A sweep walks through all files, a few in each event. While a directory evicts, sweeps repeat.
 */
final class EvictionSweeper implements Passes.Work {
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

  private final TermEventLoop term;
  private final EvictionIndex index;
  private final Evictor evictor;

  private final LongSupplier clock;
  private final Passes sweeps;

  /** Living hosts that lack the bytes of a file. A report ends with the version of the layout. */
  private final Map<Long, Missing> missing = new HashMap<>();

  /** Until when lost sealed files stay, by {@link TermEventLoop#now}. */
  private final Map<Long, Long> restorableUntil = new HashMap<>();

  /** Files that were removed with their host, and that may still be open. */
  private final Set<Long> vanished = new HashSet<>();

  /** How long the steps of the last walk have taken. */
  private long walkNanos;

  private long pauseMillis;

  private record Missing(long layoutVersion, Set<NodeId> hosts) {}

  /**
   * @param clock the time of day, in nanoseconds since 1970
   */
  EvictionSweeper(TermEventLoop term, EvictionIndex index, Evictor evictor, LongSupplier clock) {

    this.term = term;
    this.sweeps = new Passes(term, this);
    this.index = index;
    this.evictor = evictor;

    this.clock = clock;
  }

  /** Asks for a sweep. The result completes when the sweep has ended. */
  @CanIgnoreReturnValue
  CompletableFuture<Void> soon() {
    return sweeps.soon();
  }

  /** Whether the index is about to get further files. */
  boolean isBehind() {
    return sweeps.isAskedFor();
  }

  @Override
  public CompletableFuture<Void> beginPass(boolean asked) {
    walkNanos = 0;
    pauseMillis = LONGEST_PAUSE_MILLIS;
    EvictionSweep sweep = new EvictionSweep(term.names(), index, clock.getAsLong(), this::isLost);
    return term.repeat(() -> step(sweep))
        .thenCompose(walked -> {
          sweeps.restFor(BUSY_FACTOR * walkNanos);
          long ttl = Math.min(pauseMillis / MILLIS_PER_TTL_SECOND, sweep.shortestTtlSeconds());
          pauseMillis =
              Math.max(
                  ttl * MILLIS_PER_TTL_SECOND,
                  IDLE_FACTOR * TimeUnit.NANOSECONDS.toMillis(walkNanos));

          return remove(sweep);
        });
  }

  /** Yields whether files are left. */
  private CompletableFuture<Boolean> step(EvictionSweep sweep) {
    long start = term.now();
    boolean more = sweep.step(term.names());
    walkNanos += term.now() - start;
    return more
        ? term.pause(Duration.ZERO).thenApply(over -> true)
        : CompletableFuture.completedFuture(false);
  }

  private CompletableFuture<Void> remove(EvictionSweep sweep) {
    sweep.lost().forEach(victim -> vanished.add(victim.getInode()));
    return evictor
        .evict(EvictReason.EVICT_REASON_LOST, sweep.lost(), 0)
        .thenCompose(lost -> {
          if (!lost.isEmpty()) {
            LOG.info("{} files of lost hosts were evicted", lost.size());
          }
          return evictor.evict(EvictReason.EVICT_REASON_AGE, sweep.expired(), 0);
        })
        .thenRun(() -> {
          vanished.removeIf(this::isGone);
          missing.keySet().removeIf(this::isGone);
          restorableUntil.keySet().removeIf(this::isGone);
        });
  }

  private boolean isGone(long file) {
    return term.names().isGone(file);
  }

  @Override
  public @Nullable Duration endPass(@Nullable Throwable failure) {
    if (failure != null) {
      LOG.warn("Expired and lost files are removed later: {}", Proposals.cause(failure).toString());
    }
    return EvictionIndex.isNeeded(term.names()) ? Duration.ofMillis(pauseMillis) : null;
  }

  /** While no node lives, nobody can get EIO, and the hosts may all come back with their files. */
  private boolean isLost(long file, Layout layout) {
    Missing report = missing.get(file);
    Set<NodeId> without =
        report != null && report.layoutVersion == layout.version() ? report.hosts : Set.of();
    Function<NodeId, FileHealth.Bytes> bytes =
        host ->
            term.names().nodes().isLiving(host.value()) && !without.contains(host)
                ? FileHealth.Bytes.PRESENT
                : FileHealth.Bytes.LOST;
    if (FileHealth.of(layout, bytes).health().isReadable()
        || term.names().nodes().all().stream().noneMatch(Nodes.Member::isLiving)) {
      restorableUntil.remove(file);
      return false;
    }
    long now = term.now();
    return !term.names().isSealed(file)
        || now - restorableUntil.computeIfAbsent(file, key -> now + RESTORE_NANOS) >= 0;
  }

  /** Notes which files a host lacks. The result completes when those that may go are gone. */
  CompletableFuture<Void> reported(LostBytes report) {
    NodeId host = new NodeId(report.getHost());
    boolean any = false;
    for (long file : report.getInodesList()) {
      if (isBehind() || index.contains(file)) {
        Missing now = new Missing(term.names().layoutOf(file).version(), Set.of(host));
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
    restorableUntil.put(file, term.now()); // the reader has found no cached replica
    return (index.contains(file) ? soon() : CompletableFuture.<Void>completedFuture(null))
        .thenApply(swept -> vanished.contains(file) && !term.names().hasName(file));
  }
}
