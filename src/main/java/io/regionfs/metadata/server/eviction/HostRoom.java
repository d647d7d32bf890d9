package io.regionfs.metadata.server.eviction;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.EvictionCalls;
import io.regionfs.metadata.server.members.Leases;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.VictimChoice;
import io.regionfs.metadata.state.VictimChoice.Chosen;
import io.regionfs.proto.MakeRoom;
import io.regionfs.proto.Renew;
import io.regionfs.proto.RoomNeed;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Decides how much is evicted at which host, and where new files go meanwhile.
 *
 * <p>Nothing is evicted while a host has much room. After that each host keeps a reserve free, a
 * little more than new files and replicas need to be placed there. New files in directories that
 * evict go to the hosts with the oldest files. So each host evicts only its own, and the order
 * still holds for the cluster.
 */
final class HostRoom {
  /** What a host frees beyond {@link EvictionCalls#RESERVE_SHARE}, once it has begun. */
  private static final double BATCH_SHARE = 2.0 / 64;

  /** The reserve costs at most this share of the files that may be evicted. */
  private static final double MOST_CACHE_SHARE = 1.0 / 8;

  private static final double MUCH_ROOM_SHARE = 1.0 / 8;

  /** For so long, a request for room is newer than the load that the host has reported. */
  private static final long FULL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Each costs a walk through the files. */
  private static final int MOST_TRIED_HOSTS = 4;

  private final TermEventLoop term;
  private final Leases leases;

  /** When a host was last known to be full, by {@link TermEventLoop#now}. */
  private final Map<Integer, Long> fullAt = new HashMap<>();

  /** As {@link VictimChoice#homesOfOldest}. */
  private List<Integer> oldest = List.of();

  /** The files to evict at a host. */
  record Plan(int host, Chosen chosen) {
    static final Plan NOTHING = new Plan(0, new Chosen(List.of(), 0, false, false));
  }

  HostRoom(TermEventLoop term, Leases leases) {
    this.term = term;
    this.leases = leases;
  }

  long freeBytes(int host) {
    Renew load = leases.load(host);
    return load == null ? 0 : free(load);
  }

  private static long free(Renew load) {
    return Math.max(0, load.getCapacityBytes() - load.getUsedBytes());
  }

  /** Whether no host has much room. */
  boolean areAllFull() {
    for (Renew load : leases.loads()) {
      Long full = fullAt.get(load.getNode());
      boolean unknown = load.getNode() == 0; // it has not renewed its lease in this term
      boolean outdated = full != null && term.now() - full < FULL_NANOS;
      if (unknown || (free(load) > load.getCapacityBytes() * MUCH_ROOM_SHARE && !outdated)) {
        return false;
      }
    }
    return true;
  }

  /** If not, the leader chooses the host. */
  static boolean isForNamedHost(MakeRoom ask) {
    return ask.getNeed() != RoomNeed.ROOM_NEED_ELSEWHERE
        && ask.getNeed() != RoomNeed.ROOM_NEED_REPLICA;
  }

  /** Notes a request, before it is planned. */
  void asked(MakeRoom ask) {
    if (leases.load(ask.getHost()) != null && isForNamedHost(ask)) {
      fullAt.put(ask.getHost(), term.now());
    }
  }

  /** The hosts as they are now. */
  Pool pool() {
    Map<Integer, Renew> loads = new HashMap<>();
    leases.loads().forEach(load -> loads.put(load.getNode(), load));
    return new Pool(loads, areAllFull());
  }

  /** The loads of the living nodes at one moment. */
  record Pool(Map<Integer, Renew> loads, boolean full) {
    private Renew load(int host) {
      return loads.getOrDefault(host, Renew.getDefaultInstance());
    }

    /** A host that is being drained offers just what it uses. */
    private boolean takesFiles(int host) {
      return free(load(host)) > 0;
    }

    /**
     * @param file the layout of the file that needs room
     */
    Plan plan(MakeRoom ask, VictimChoice choice, Layout file) {
      long cache = choice.evictableBytes();
      long capacity = loads.values().stream().mapToLong(Renew::getCapacityBytes).sum();
      long free = loads.values().stream().mapToLong(HostRoom::free).sum();
      boolean ahead = ask.getNeed() == RoomNeed.ROOM_NEED_AHEAD;
      boolean optional = ahead || ask.getNeed() == RoomNeed.ROOM_NEED_IF_ALL_FULL;
      // Files that were just closed may be in the loads, and not yet in the cache's bytes.
      boolean tooLarge =
          !ahead
              && ask.getBytes() > Math.max(free + cache, (long) (capacity * MUCH_ROOM_SHARE))
              && capacity > 0;
      if ((optional && !full) || tooLarge) {
        return Plan.NOTHING;
      }
      if (ask.getNeed() == RoomNeed.ROOM_NEED_REPLICA) {
        return forReplica(ask, choice, file);
      }
      if (ask.getNeed() == RoomNeed.ROOM_NEED_ELSEWHERE) {
        return elsewhere(ask, choice, file);
      }
      double share =
          Math.min(EvictionCalls.RESERVE_SHARE, MOST_CACHE_SHARE * cache / Math.max(1, capacity));
      long reserve = (long) (share * load(ask.getHost()).getCapacityBytes());
      long batch = (long) (reserve * BATCH_SHARE / EvictionCalls.RESERVE_SHARE);
      if (ahead && ask.getBytes() >= reserve) {
        return Plan.NOTHING;
      }
      long least = ahead ? 0 : ask.getBytes();
      long most = ahead ? reserve + batch - ask.getBytes() : least + batch;
      return new Plan(ask.getHost(), choice.atHost(ask.getHost(), least, most, ask.getInode()));
    }

    /** So much that the host takes the file, or a further part of it. */
    private Plan elsewhere(MakeRoom ask, VictimChoice choice, Layout file) {
      List<Integer> hosts =
          choice.homesOfOldest(
              host -> loads.containsKey(host) && file.partOf(new NodeId(host)) < 0);
      if (hosts.isEmpty()) {
        return Plan.NOTHING;
      }
      int host =
          hosts.stream()
              .limit(file.wanted())
              .filter(one -> lacking(one, ask) > 0)
              .findFirst()
              .orElse(hosts.get(0));
      return new Plan(host, choice.atHost(host, lacking(host, ask), lacking(host, ask), 0));
    }

    /** Nothing is evicted if a host has room already, or if none can get enough. */
    private Plan forReplica(MakeRoom ask, VictimChoice choice, Layout file) {
      List<Integer> hosts =
          loads.keySet().stream()
              .filter(host -> takesFiles(host) && file.partOf(new NodeId(host)) < 0)
              .sorted(Comparator.comparingLong(host -> lacking(host, ask)))
              .limit(MOST_TRIED_HOSTS)
              .toList();
      for (int host : hosts) {
        long capacity = load(host).getCapacityBytes();
        long withReserve = (long) (EvictionCalls.RESERVE_SHARE * capacity) + ask.getBytes();
        long wanted = withReserve <= capacity ? withReserve : ask.getBytes(); // it fills a host
        long least = Math.max(0, wanted - free(load(host)));
        Chosen chosen =
            choice.atHost(host, least, least == 0 ? 0 : lacking(host, ask), ask.getInode());
        if (chosen.enough()) {
          return new Plan(host, chosen);
        }
      }
      return Plan.NOTHING;
    }

    private long lacking(int host, MakeRoom ask) {
      long reserve =
          (long) ((EvictionCalls.RESERVE_SHARE + BATCH_SHARE) * load(host).getCapacityBytes());
      return Math.max(0, reserve + ask.getBytes() - free(load(host)));
    }
  }

  /** Finds the hosts with the oldest files anew. */
  void update(Pool pool, VictimChoice choice) {
    oldest = choice.homesOfOldest(pool::takesFiles);
  }

  /** The home for a node's next file in a directory that evicts, while all hosts are full. */
  int nextHome(int node) {
    List<Integer> hosts = oldest;
    return hosts.contains(node) ? node : hosts.stream().findFirst().orElse(0);
  }
}
