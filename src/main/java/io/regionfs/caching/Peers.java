package io.regionfs.caching;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.Payload;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.CachedList;
import io.regionfs.proto.Load;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The other hosts that keep cached copies or track them. Safe for use by many threads. */
final class Peers {
  private static final Logger LOG = LoggerFactory.getLogger(Peers.class);

  /** A host that did not answer is left out for this long, or each file would wait for it. */
  private static final long SILENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final int FILES_PER_CALL = 2_000;

  private final Environment environment;
  private final NodeId self;
  private final MetadataClient metadata;
  private final RemoteRegions regions;
  private final Keepers keepers;
  private final Tracker tracker;
  private final RangeWaits waits;
  private final FetchPool pool;
  private final Census census;
  private final Map<NodeId, Long> silentSince = new ConcurrentHashMap<>();

  Peers(CacheHost node, FetchPool pool) {
    this.pool = pool;
    this.census =
        new Census(
            node, pool.demanded(), host -> ask(host, CacheCall.newBuilder().setCensus(true)));
    this.keepers = new Keepers(node, pool);
    this.environment = node.environment();
    this.tracker = new Tracker(environment);
    this.waits =
        new RangeWaits(
            environment, (host, range) -> ask(host, CacheCall.newBuilder().setWant(range)));
    this.self = node.self();
    this.metadata = node.metadata();
    this.regions = node.peers();
  }

  NodeId self() {
    return self;
  }

  RemoteRegions regions() {
    return regions;
  }

  RangeWaits waits() {
    return waits;
  }

  /** Of the files that this host tracks. */
  Tracker tracker() {
    return tracker;
  }

  /** The living hosts that can keep cached copies. */
  List<NodeId> living() {
    return metadata.steadyNodes().stream()
        .filter(node -> node.isLender())
        .map(ClusterNode::id)
        .toList();
  }

  /** The file's home if that can track it, or else a host that all choose by rendezvous hashing. */
  NodeId trackerOf(Attributes file, List<NodeId> living) {
    if (file.hasOrigin()) {
      return keeperOf(file, 0);
    }
    return living.contains(file.home())
        ? file.home()
        : living.stream()
            .max(Comparator.comparingLong(host -> Keepers.rank(file.inode().value(), host)))
            .orElse(self);
  }

  /** The same for a copy, without a question to the metadata service. */
  NodeId trackerOf(CachedCopy copy, List<NodeId> living) {
    return copy.cache() != null ? keepers.of(copy) : trackerOf(copy.file(), living);
  }

  Keepers keepers() {
    return keepers;
  }

  boolean isSpread(Attributes file) {
    return keepers.isSpread(file);
  }

  NodeId keeperOf(Attributes file, int piece) {
    return keepers.of(file, piece);
  }

  /** Whether this host loads the piece from an origin for the cluster. */
  boolean keeps(Attributes file, int piece) {
    return file.hasOrigin() && keeperOf(file, piece).equals(self);
  }

  /**
   * Has a host begin a copy, for a prefetch with room for the whole file. Returns it; none if the
   * host has no room.
   */
  List<CachedAt> loadAt(NodeId host, InodeId file, long ticket) {
    Load.Builder load = Load.newBuilder().setReplica(own(file, 0)).setTicket(ticket);
    try {
      return ask(host, CacheCall.newBuilder().setLoad(load)).getHoldersList().stream()
          .filter(copy -> copy.getNode() == host.value())
          .toList();
    } catch (FsException e) {
      failed(host, e);
      return List.of();
    }
  }

  CachedAt own(InodeId inode, long number) {
    return CachedAt.newBuilder()
        .setInode(inode.value())
        .setNode(self.value())
        .setNumber(number)
        .build();
  }

  /**
   * The copies from which this host may read, the best first. None if the tracker is silent.
   *
   * @param number of the copy that this host begins to fill; 0: it only reads
   * @param ticket of the prefetch that has asked for the file; 0: none has
   * @param loads whether the tracker is to get the file from its origin
   */
  List<CachedAt> join(Attributes file, long number, long ticket, boolean loads) {
    NodeId host = trackerOf(file, living());
    if (host.equals(self) && file.hasOrigin()) {
      awaitCensus(file);
    }
    CachedAt own = own(file.inode(), number);
    CacheCall.Builder call =
        loads
            ? CacheCall.newBuilder().setLoad(Load.newBuilder().setReplica(own).setTicket(ticket))
            : CacheCall.newBuilder().setJoin(own);
    try {
      return others(host.equals(self) ? tracker.join(own) : ask(host, call).getHoldersList());
    } catch (FsException e) {
      failed(host, e);
      metadata.distrustRecentNodes(); // it may have left
      return List.of();
    }
  }

  /** To be called before this host's tracker names the copies of a cache's file. */
  void awaitCensus(Attributes file) {
    pool.await(file.inode(), census.take());
  }

  /** One call for all of a small file. Returns false if the host has no whole copy. */
  boolean readSmall(Attributes file, NodeId host, Payload bytes) {
    if (host.equals(self) || isSilent(host)) {
      return false;
    }
    return file.hasOrigin()
        ? waits.withPlaceIfFree(host, may -> regions.readSmallCached(file, host, bytes, may))
        : regions.readSmallCached(file, host, bytes, false);
  }

  /**
   * Whether another host has all of a small file of a cache. No bytes move.
   *
   * @param awaitsLoad whether a keeper that lacks it answers only when it has loaded it
   */
  boolean haveSmall(Attributes file, boolean awaitsLoad) {
    return hasSmall(file, keeperOf(file, 0), awaitsLoad)
        || join(file, 0, 0, false).stream()
            .anyMatch(copy -> hasSmall(file, new NodeId(copy.getNode()), false));
  }

  private boolean hasSmall(Attributes file, NodeId host, boolean awaitsLoad) {
    return !host.equals(self)
        && !isSilent(host)
        && waits.withPlaceIfFree(
            host, may -> regions.readSmallCached(file, host, null, may && awaitsLoad));
  }

  /** Those that other living hosts have. */
  List<CachedAt> others(List<CachedAt> copies) {
    List<NodeId> living = copies.isEmpty() ? List.of() : living();
    return copies.stream()
        .filter(one -> one.getNode() != self.value() && living.contains(new NodeId(one.getNode())))
        .toList();
  }

  Map<NodeId, List<CachedAt>> byTracker(Collection<CachedCopy> copies, List<NodeId> living) {
    Map<NodeId, List<CachedAt>> byTracker = new HashMap<>();
    for (CachedCopy copy : copies) {
      byTracker
          .computeIfAbsent(trackerOf(copy, living), host -> new ArrayList<>())
          .add(own(copy.inode(), copy.number()));
    }
    return byTracker;
  }

  /** As {@link Tracker#announce}, at any host. */
  boolean announce(NodeId host, CachedList list) {
    return host.equals(self)
        ? tracker.announce(list)
        : ask(host, CacheCall.newBuilder().setAnnounce(list)).getSameSession();
  }

  /** Passes on as many as fit into a call, until the host fails. Returns false then. */
  @CanIgnoreReturnValue
  <T> boolean inBatches(NodeId host, List<T> all, Consumer<List<T>> call) {
    try {
      for (int from = 0; from < all.size(); from += FILES_PER_CALL) {
        call.accept(all.subList(from, Math.min(all.size(), from + FILES_PER_CALL)));
      }
      return true;
    } catch (FsException e) {
      failed(host, e);
      return false;
    }
  }

  CacheReply ask(NodeId host, CacheCall.Builder call) {
    if (isSilent(host)) {
      throw new FsException(Errno.EIO, "host " + host + " did not answer a moment ago");
    }
    return regions.askCache(host, call);
  }

  boolean isSilent(NodeId host) {
    Long since = silentSince.get(host);
    return since != null && environment.nanos() - since < SILENCE_NANOS;
  }

  /** The caller goes on without the host. An interrupt is thrown again. */
  void failed(NodeId host, FsException failure) {
    if (failure.errno() == Errno.EINTR) {
      throw failure;
    }
    if (failure.errno() == Errno.ETIMEDOUT) {
      silentSince.put(host, environment.nanos());
    }
    LOG.debug("Going on without node {}: {}", host, failure.getMessage());
  }
}
