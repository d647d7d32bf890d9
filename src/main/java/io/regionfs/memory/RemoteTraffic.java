package io.regionfs.memory;

import io.regionfs.base.model.NodeId;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;

/** The file data that a daemon has read from other hosts and written to them. Thread-safe. */
public final class RemoteTraffic {
  private final Map<NodeId, Peer> peers = new ConcurrentHashMap<>();
  private final LongAdder retries = new LongAdder();

  /**
   * The counters for one other host.
   *
   * @param oneSided the bytes that were read or written one-sided
   * @param calls the bytes that were part of RPCs
   */
  public record Peer(ByteCounts oneSided, ByteCounts calls) {}

  /** Counts at one moment. */
  public record Bytes(long readBytes, long writtenBytes) {
    public static final Bytes NONE = new Bytes(0, 0);

    private static Bytes of(ByteCounts counts) {
      return new Bytes(counts.readBytes(), counts.writtenBytes());
    }

    private Bytes plus(Bytes other) {
      return new Bytes(readBytes + other.readBytes, writtenBytes + other.writtenBytes);
    }
  }

  public Peer with(NodeId host) {
    return peers.computeIfAbsent(host, _ -> new Peer(new ByteCounts(), new ByteCounts()));
  }

  /** Attempts that failed and were repeated. */
  public LongAdder retries() {
    return retries;
  }

  /** The sum over all hosts, like {@link #calls}. */
  public Bytes oneSided() {
    return sum(Peer::oneSided);
  }

  public Bytes calls() {
    return sum(Peer::calls);
  }

  private Bytes sum(Function<Peer, ByteCounts> way) {
    return peers.values().stream().map(way).map(Bytes::of).reduce(Bytes.NONE, Bytes::plus);
  }

  /** For each other host, the sum of both ways over all of these. */
  public static Map<NodeId, Bytes> byHost(Collection<RemoteTraffic> all) {
    Map<NodeId, Bytes> sums = new HashMap<>();
    for (RemoteTraffic one : all) {
      one.peers.forEach((host, peer) ->
          sums.merge(host, Bytes.of(peer.oneSided).plus(Bytes.of(peer.calls)), Bytes::plus));
    }
    return sums;
  }
}
