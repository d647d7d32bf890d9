package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.OriginReader;
import io.regionfs.metadata.ClusterNode;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the keepers of the files of caches, by rendezvous hashing. Normally that takes the
 * numbers of inodes and nodes, and each host gets files in proportion to its memory.
 *
 * <p>A cache that was added while a host had a disk uses only what the next job has too: the file's
 * path and size, and the hosts' names. Safe for use by many threads.
 */
final class Keepers {
  /** Of a file that is spread: so many that the hosts get even shares. */
  private static final long SPANS = 4096;

  private static final long SPREAD = 0x9E3779B97F4A7C15L; // 2^64 / golden ratio

  /** Larger files are spread if keepers follow the path. */
  private static final long MOST_WHOLE_BYTES = 256 << 20;

  private static final int REMEMBERED = 4096;

  private final CacheHost host;
  private final FetchPool pool;
  private final AtomicReferenceArray<@Nullable Hashed> recent =
      new AtomicReferenceArray<>(REMEMBERED);

  private record Hashed(InodeId file, long pathHash) {}

  Keepers(CacheHost host, FetchPool pool) {
    this.host = host;
    this.pool = pool;
  }

  /** 0 unless the file's cache was added with a disk. May wait for the metadata service. */
  long pathHashOf(Attributes file) {
    CachedCopy copy = host.cached().find(file);
    if (copy != null) {
      return copy.pathHash();
    }
    int slot = Math.floorMod(file.inode().value(), REMEMBERED);
    Hashed known = recent.get(slot);
    if (known == null || !known.file.equals(file.inode())) {
      known = new Hashed(file.inode(), lookUp(file.inode()));
      recent.set(slot, known);
    }
    return known.pathHash;
  }

  private long lookUp(InodeId file) {
    try {
      OriginReader.Place place = host.origins().placeOf(file);
      return place.keepersByPath() ? hash(place.path()) | 1 : 0;
    } catch (FsException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      return 0; // nobody loads a removed file
    }
  }

  /** FNV-1a. The pieces on disks depend on it, so it must not change. */
  private static long hash(String text) {
    long hash = 0xCBF29CE484222325L;
    for (int i = 0; i < text.length(); i++) {
      hash = (hash ^ text.charAt(i)) * 0x100000001B3L;
    }
    return hash;
  }

  boolean followPath(Attributes file) {
    return pathHashOf(file) != 0;
  }

  /**
   * Whether a file is too large for its keeper, so that each span of it has a keeper of its own.
   */
  boolean isSpread(Attributes file) {
    if (!file.hasOrigin() || file.size() <= CachedCopy.PIECE_BYTES) {
      return false;
    }
    if (followPath(file)) {
      return file.size() > MOST_WHOLE_BYTES;
    }
    ClusterNode keeper = bestFor(file.inode().value(), false);
    return keeper != null && keeper.capacityBytes() > 0 && file.size() > keeper.capacityBytes();
  }

  /** The host that loads a piece of a file from its origin. A batch has one keeper. */
  NodeId of(Attributes file, int piece) {
    return of(file.inode(), pathHashOf(file), spanOf(file, piece));
  }

  /** What the keeper of a piece follows from, beside the hosts. */
  long lotOf(Attributes file, int piece) {
    long pathHash = pathHashOf(file);
    return (pathHash != 0 ? pathHash : file.inode().value()) + spanOf(file, piece) * SPREAD;
  }

  /** The lots that this host keeps among the present hosts, if keepers follow the path. */
  Share share() {
    List<Candidate> all =
        host.metadata().steadyNodes().stream()
            .filter(ClusterNode::isLender)
            .map(one -> new Candidate(one.name(), one.drained(), one.id().equals(host.self())))
            .toList();
    return new Share(all);
  }

  /** Two shares are equal if their hosts are. */
  record Share(List<Candidate> hosts) {
    boolean has(long lot) {
      return hosts.stream()
          .max(Comparator.comparingDouble(one -> rankByName(lot, one.name, one.drained)))
          .map(Candidate::isSelf)
          .orElse(true);
    }
  }

  record Candidate(String name, boolean drained, boolean isSelf) {}

  private long spanOf(Attributes file, int piece) {
    return piece > 0 && isSpread(file)
        ? pool.queueOf(file).batchStart(piece) * SPANS / CachedCopy.piecesOf(file)
        : 0;
  }

  /** The other hosts, in the order in which they would keep the piece without this one. */
  List<NodeId> nextAfterSelf(Attributes file, int piece) {
    boolean byPath = followPath(file);
    long key = lotOf(file, piece);
    return host.metadata().steadyNodes().stream()
        .filter(one -> one.isLender() && !one.id().equals(host.self()))
        .sorted(
            Comparator.comparingDouble(
                one -> -(byPath ? rankByName(key, one) : weightedRank(key, one))))
        .map(ClusterNode::id)
        .toList();
  }

  /** That of the first piece. Does not wait, also if the copy is evicted. */
  NodeId of(CachedCopy copy) {
    return of(copy.inode(), copy.pathHash(), 0);
  }

  private NodeId of(InodeId file, long pathHash, long span) {
    boolean byPath = pathHash != 0;
    ClusterNode keeper = bestFor((byPath ? pathHash : file.value()) + span * SPREAD, byPath);
    return keeper == null ? host.self() : keeper.id();
  }

  private @Nullable ClusterNode bestFor(long key, boolean byName) {
    ClusterNode keeper = null;
    double best = Double.NEGATIVE_INFINITY;
    for (ClusterNode one : host.metadata().steadyNodes()) {
      double rank = byName ? rankByName(key, one) : weightedRank(key, one);
      if (one.isLender()
          && (rank > best
              || (rank == best
                  && keeper != null
                  && rank(key, one.id()) > rank(key, keeper.id())))) {
        keeper = one;
        best = rank;
      }
    }
    return keeper;
  }

  /**
   * The hosts that may hold a file for which its keeper and this host have no room, the best first.
   */
  List<NodeId> spares(Attributes file) {
    NodeId keeper = of(file, 0);
    return host.metadata().steadyNodes().stream()
        .filter(ClusterNode::isLender)
        .sorted(Comparator.comparingDouble(one -> -weightedRank(file.inode().value(), one)))
        .map(ClusterNode::id)
        .filter(one -> !one.equals(keeper) && !one.equals(host.self()))
        .toList();
  }

  private static double rankByName(long key, ClusterNode host) {
    return rankByName(key, host.name(), host.drained());
  }

  private static double rankByName(long key, String name, boolean drained) {
    return new SplittableRandom(key * SPREAD + hash(name)).nextDouble() - (drained ? 1 : 0);
  }

  private static double weightedRank(long key, ClusterNode host) {
    double uniform = (rank(key, host.id()) >>> 11) * 0x1.0p-53;
    return (host.capacityBytes() + 1) / -Math.log(uniform);
  }

  static long rank(long key, NodeId host) {
    return new SplittableRandom(key * SPREAD + host.value()).nextLong();
  }
}
