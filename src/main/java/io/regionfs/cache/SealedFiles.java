package io.regionfs.cache;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.data.IdleBuffers;
import io.regionfs.data.Origins;
import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.data.RemoteRegions;
import io.regionfs.data.SealedCache;
import io.regionfs.data.TransferBuffer;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.replication.Replicator;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import io.regionfs.store.PieceClaim;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The sealed files that this host uses: opens them, and fetches their cached replicas. {@link
 * CacheCalls} answers other hosts. Safe for use by many threads.
 */
public final class SealedFiles implements SealedCache, AutoCloseable {
  static final Duration CLOSING = Duration.ofSeconds(10);

  /** Stands for the files that are in no cache. */
  private static final InodeId HOMES = InodeId.ROOT;

  private static final int LEAST_THREADS = 8;

  /** After this time without a read, a fetch ends and forgets its peers. */
  private static final Duration IDLE = Duration.ofSeconds(10);

  private final Host host;
  private final Environment environment;
  private final CachedReplicas cached;
  private final Peers peers;
  private final IdleBuffers buffers;

  /**
   * Unbounded, because two hosts whose threads all wait for each other would stall. The threads of
   * the mounts bound what is asked for.
   */
  private final Workers demanded;

  /** By the top directories of caches, and {@link #HOMES}. */
  private final Map<InodeId, FetchQueue> queues = new ConcurrentHashMap<>();

  /** By the numbers of their replicas. */
  private final Map<Long, Fetch> fetches = new ConcurrentHashMap<>();

  private final ReplicaAudit audit;
  private final Prefetches prefetches;
  private final CacheCalls calls;
  private final OriginFiles origins;
  private final PieceAdmission admission;
  private final KeeperReads keeperReads;

  /** Has all replicas that await pieces, or have none. */
  private final Set<CachedReplica> unfinished = Collections.synchronizedSet(new LinkedHashSet<>());

  /**
   * The parts of a node that the cache borrows.
   *
   * @param regions all of the cluster, as programs reach them
   * @param peers other hosts, over connections of their own; it gives up after a few seconds
   * @param lends false on a read-only host, which keeps no replicas
   */
  public record Host(
      NodeId self,
      MetadataClient metadata,
      LentMemory memory,
      Replicator replicator,
      Regions regions,
      RemoteRegions peers,
      Origins origins,
      boolean lends) {
    Environment environment() {
      return memory.environment();
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // the pool closes its buffers
  public SealedFiles(Host host) {
    this.environment = host.environment();
    this.host = host;
    this.cached = host.memory.cached();
    this.peers = new Peers(environment, host.self, host.metadata, host.peers, this::queueOf);
    int threads = Math.max(LEAST_THREADS, environment.processors());
    queues.put(HOMES, FetchQueue.ofHomes(environment, threads));
    this.demanded = new Workers(environment, "cache-fetch", Integer.MAX_VALUE);
    this.buffers =
        new IdleBuffers(() -> host.regions.newBuffer(CachedReplica.PIECE_BYTES), 3 * threads);
    cached.whenNoRoomIsLeft(buffers::free);
    this.origins = new OriginFiles(host, this);
    this.admission = new PieceAdmission(this, cached);
    this.keeperReads = new KeeperReads(this, cached);
    this.audit = new ReplicaAudit(host, this);
    this.prefetches = new Prefetches(host, this);
    this.calls = new CacheCalls(this, cached, audit, prefetches);
    host.metadata.whenNodesChange(audit::onNodesChanged);
    cached.whenEvicted(audit::onEvicted);
    host.memory.whenRemoved(peers.tracker()::onRegionRemoved);
  }

  public CacheCalls calls() {
    return calls;
  }

  public OriginFiles origins() {
    return origins;
  }

  void withBuffer(Consumer<TransferBuffer> use) {
    try {
      buffers.lend(use);
    } finally {
      audit.onUse();
    }
  }

  Environment environment() {
    return environment;
  }

  /** For work that somebody waits for. */
  Executor demanded() {
    return demanded;
  }

  PieceAdmission admission() {
    return admission;
  }

  /** May wait for the metadata service. */
  FetchQueue queueOf(Attributes file) {
    InodeId top = Objects.requireNonNullElse(origins.cacheOf(file), HOMES);
    FetchQueue known = queues.get(top);
    if (known != null) {
      return known;
    }
    boolean bucket = host.origins.isBucket(top);
    return queues.computeIfAbsent(top, key -> FetchQueue.ofCache(environment, bucket));
  }

  Peers peers() {
    return peers;
  }

  CachedReplicas cached() {
    return cached;
  }

  @Override
  @MustBeClosed
  public Region open(Attributes file) {
    return needsNoReplica(file)
        ? host.regions.open(file.inode(), file.layout(), false)
        : new SealedRegion(this, keeperReads, file);
  }

  /** Whether this host has a region with all of the file, which programs use as they would one. */
  boolean needsNoReplica(Attributes file) {
    LentRegion region = isOnlyPrimary(file) ? host.memory.findOrNull(file.inode()) : null;
    try {
      return region != null && region.mayPassThrough();
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      return true; // the service does not say whether a quota limits the file: the region will do
    }
  }

  boolean isOnlyPrimary(Attributes file) {
    return file.home().equals(peers.self()) && !file.layout().hasSeveralParts();
  }

  Host host() {
    return host;
  }

  /** As {@link CachedReplicas#admit}. The bytes come when the {@link Fetch} is asked. */
  @Nullable CachedReplica admit(PieceClaim claim) {
    if (!host.lends || host.memory.isDraining()) {
      return null;
    }
    CachedReplica replica = cached.admit(claim, origins.describe(claim.file(), claim.first()));
    if (replica != null) {
      unfinished.add(replica);
      audit.onAdmitted(replica);
    }
    return replica;
  }

  Fetch fetchOf(CachedReplica replica) {
    Fetch running = fetches.get(replica.number());
    if (running != null) {
      return running;
    }
    FetchQueue queue = queueOf(replica.file());
    return fetches.computeIfAbsent(replica.number(), key -> new Fetch(this, replica, queue));
  }

  void onFetchEnded(CachedReplica replica) {
    fetches.remove(replica.number());
  }

  boolean isFetching(CachedReplica replica) {
    return fetches.containsKey(replica.number());
  }

  /** Frees what finished fetches and silent hosts have left. Returns whether more is to come. */
  boolean sweep() {
    long since = environment.nanos() - IDLE.toNanos();
    fetches.values().forEach(fetch -> fetch.endIfIdle(since));
    for (CachedReplica replica : List.copyOf(unfinished)) {
      unfinished.remove(replica);
      if (!replica.isWhole() && !replica.isEvicted() && !isFetching(replica)) {
        cached.releaseIfUnused(replica, since);
      }
      if (!replica.isEvicted() && (replica.bytes() == 0 || replica.awaitsAny())) {
        unfinished.add(replica);
      }
    }
    if (fetches.isEmpty()) {
      buffers.free();
    }
    peers.tracker().forgetSilent();
    return prefetches.forgetAbandoned() || !fetches.isEmpty() || !peers.tracker().isEmpty();
  }

  static FsException interrupted(InodeId file, InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted while file " + file + " is fetched", e);
  }

  /** Waits for work on a file, and throws its failure. EINTR leaves the work running. */
  void await(InodeId file, CompletableFuture<?> work) {
    try {
      environment.await(work);
      work.getNow(null);
    } catch (InterruptedException e) {
      throw interrupted(file, e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof FsException cause && cause.errno() != Errno.EINTR
          ? new FsException(cause.errno(), cause.detail(), cause)
          : new FsException(Errno.EIO, "the fetch has ended: " + e.getCause(), e);
    }
  }

  /** Completes when the task has ended for each item. */
  static <T> CompletableFuture<Void> forEach(
      Collection<T> items, Consumer<T> task, Executor threads) {
    return CompletableFuture.allOf(
        items.stream()
            .map(item -> CompletableFuture.runAsync(() -> task.accept(item), threads))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Tells the hosts that cache this host's files that it ends in order, before its lease does. */
  public void leave() {
    audit.departures().leave();
  }

  @Override
  public void close() {
    audit.close();
    prefetches.close();
    queues.values().forEach(queue -> queue.threads().close());
    demanded.closeAndAwait(CLOSING);
    queues.values().forEach(queue -> queue.threads().closeAndAwait(CLOSING));
    buffers.close();
    fetches.values().forEach(Fetch::abandon);
  }
}
