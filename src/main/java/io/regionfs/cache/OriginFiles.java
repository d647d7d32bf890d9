package io.regionfs.cache;

import static java.util.stream.Collectors.toMap;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.data.Origins;
import io.regionfs.data.Region;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.Load;
import io.regionfs.proto.OriginRead;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.PieceClaim;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What differs for the sealed files that have an origin instead of a home. A file's tracker is also
 * its <i>keeper</i>: it begins a replica for whichever host asks, and so is the first link of the
 * chain. So a file is loaded once, and a cache spreads over the memory of all hosts, also if only
 * one reads it. Only while all files of a prefetch fit into this host does it load them itself,
 * which saves a transfer and a replica. Safe for use by many threads.
 */
public final class OriginFiles {
  /** How long an open of a file that is partly in memory waits for the origin. */
  private static final Duration CHECK = Duration.ofSeconds(1);

  private final Environment environment;
  private final Origins origins;
  private final Metadata metadata;
  private final CachedReplicas cached;
  private final SealedFiles files;
  private final ConfirmedVersions versions = new ConfirmedVersions();
  private final Map<InodeId, Counts> counts = new ConcurrentHashMap<>();

  /** The change time of each top directory when its replicas were examined. For the audit only. */
  private Map<InodeId, Instant> examined = Map.of();

  /** The latest check of each cache that its origin has not answered in time. */
  private final Map<InodeId, CompletableFuture<Void>> overdue = new ConcurrentHashMap<>();

  private record Counts(LongAdder opens, LongAdder misses) {}

  OriginFiles(SealedFiles.Host host, SealedFiles files) {
    this.environment = host.environment();
    this.origins = host.origins();
    this.metadata = host.metadata();
    this.cached = host.memory().cached();
    this.files = files;
  }

  /** How long a read of the file may wait for peers and its origin together. */
  long patienceNanos(Attributes file) {
    Duration timeout = file.hasOrigin() ? origins.timeout() : null;
    return timeout == null ? Long.MAX_VALUE : timeout.toNanos();
  }

  ConfirmedVersions versions() {
    return versions;
  }

  /** Fails as a read of the origin would. */
  void checkVersion(InodeId file, long since) {
    origins.prepare(file, Duration.ofNanos(environment.nanos() - since));
  }

  /** ESTALE if the origin says soon that it has another version. What is in memory outlasts it. */
  void checkVersionIfReachable(InodeId file, long since) {
    InodeId top = cacheOf(file);
    if (overdue.containsKey(top) || versions.isConfirmedAfter(file, since)) {
      return;
    }
    CompletableFuture<Void> check =
        CompletableFuture.runAsync(() -> origins.prepare(file, Duration.ZERO), files.demanded());
    try {
      files.await(file, environment.completeAfter(check.thenApply(done -> true), CHECK, false));
    } catch (FsException e) {
      if (e.errno() != Errno.ENXIO && e.errno() != Errno.ETIMEDOUT) {
        throw e;
      }
    }
    if (!check.isDone()) {
      overdue.put(top, check);
      var unused = check.whenComplete((done, failure) -> overdue.remove(top, check));
    }
  }

  /** Whether this host loads the piece from an origin for the cluster. */
  boolean keeps(Attributes file, int piece) {
    return file.hasOrigin() && files.peers().keeperOf(file, piece).equals(files.peers().self());
  }

  /** Null without an origin. A duplicate stops being one if its bytes have to come from there. */
  CachedReplica.@Nullable OfCache describe(Attributes file, int piece) {
    InodeId top = cacheOf(file);
    if (top == null) {
      return null;
    }
    Peers peers = files.peers();
    boolean first =
        keeps(file, piece)
            && (peers.isSpread(file) || !peers.tracker().knowsOther(file.inode(), peers.self()));
    return new CachedReplica.OfCache(top, !first);
  }

  /** Null if the file has a home. */
  @Nullable InodeId cacheOf(Attributes file) {
    return file.hasOrigin() ? cacheOf(file.inode()) : null;
  }

  private InodeId cacheOf(InodeId file) {
    CachedReplica replica = cached.find(file);
    InodeId known = replica == null ? null : replica.cache();
    return known != null ? known : origins.cacheOf(file);
  }

  /**
   * Answers a host that begins to fetch or read a file which this host keeps, or is to take over.
   */
  List<CachedAt> load(Load load) {
    InodeId inode = new InodeId(load.getReplica().getInode());
    CachedReplica known = cached.find(inode);
    Attributes file = known != null ? known.file() : metadata.attributes(inode);
    if (!file.hasOrigin() || file.size() == 0) {
      throw new FsException(Errno.EINVAL, "file " + inode + " has no bytes at an origin");
    }
    long ticket = load.getTicket();
    Tracker tracker = files.peers().tracker();
    CachedReplica own =
        files.admit(ticket == 0 ? PieceClaim.none(file) : PieceClaim.prefetch(file, ticket));
    if (own != null) {
      if (ticket != 0 && !keeps(file, 0)) {
        // It has spilled over from its keeper, so it is no duplicate.
        for (int piece = 0; piece < CachedReplica.piecesOf(file); piece++) {
          cached.onLoadFromOrigin(own, piece);
        }
      }
      cached.onOpened(own);
      tracker.note(files.peers().own(inode, own.number()));
    }
    return tracker.join(load.getReplica());
  }

  void opened(InodeId file) {
    countsOf(cacheOf(file)).opens.increment();
  }

  void missed(InodeId file) {
    countsOf(cacheOf(file)).misses.increment();
  }

  private Counts countsOf(InodeId top) {
    return counts.computeIfAbsent(top, key -> new Counts(new LongAdder(), new LongAdder()));
  }

  /** The use of a cache at this host. */
  public CacheCounts counts(InodeId top) {
    return allCounts().getOrDefault(top.value(), CacheCounts.getDefaultInstance());
  }

  /** The same for all caches that this host has used, by their top directories. */
  public Map<Long, CacheCounts> allCounts() {
    Map<Long, CacheCounts.Builder> all = new HashMap<>();
    Function<InodeId, CacheCounts.Builder> of =
        top -> all.computeIfAbsent(top.value(), key -> CacheCounts.newBuilder());
    counts.forEach(
        (top, own) -> of.apply(top).setOpens(own.opens.sum()).setMisses(own.misses.sum()));
    origins.troubles().forEach((top, text) -> of.apply(top).setUnreachable(text));
    for (CachedReplica replica : cached.all()) {
      InodeId top = replica.cache();
      if (top != null) {
        CacheCounts.Builder one = of.apply(top);
        one.setCachedBytes(one.getCachedBytes() + replica.presentBytes());
      }
    }
    return all.entrySet().stream().collect(toMap(Map.Entry::getKey, one -> one.getValue().build()));
  }

  /** Reads at most a piece for a program without a mount. */
  public ByteString read(Attributes file, OriginRead range) {
    byte[] bytes = new byte[range.getLength()];
    try (Region region = files.open(file)) {
      if (range.getOpens()) {
        region.prepare(false);
      }
      files.withBuffer(
          buffer ->
              region.read(
                  range.getOffset(),
                  bytes.length,
                  buffer,
                  (address, length) -> Memory.get(address, bytes, 0, length)));
    }
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  /**
   * The replicas of caches that were refreshed or removed since the last call.
   *
   * @param begun has those that are new since then
   */
  List<CachedReplica> suspects(Collection<CachedReplica> begun) {
    Map<InodeId, Instant> now = new HashMap<>();
    Stream.concat(
            examined.keySet().stream(),
            begun.stream().map(CachedReplica::cache).filter(Objects::nonNull))
        .forEach(top -> now.computeIfAbsent(top, this::changeTime));
    Set<InodeId> changed = new HashSet<>(now.keySet());
    changed.removeIf(top -> Objects.equals(now.get(top), examined.get(top)));
    List<CachedReplica> suspects =
        changed.isEmpty()
            ? List.of()
            : cached.all().stream().filter(replica -> changed.contains(replica.cache())).toList();
    now.values().removeIf(Instant.MAX::equals);
    examined = now;
    return suspects;
  }

  /** {@link Instant#MAX} if the directory is gone. */
  private Instant changeTime(InodeId top) {
    try {
      return metadata.attributes(top).ctime();
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Instant.MAX;
    }
  }
}
