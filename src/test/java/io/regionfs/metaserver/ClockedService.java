package io.regionfs.metaserver;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.metaserver.LeaderState.Clocks;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A metadata service for real nodes, with a clock of leases that the test moves. The clock never
 * gets half a lease ahead of a running node's last renewal. So a slow machine ends no lease, and
 * the service never takes a cache for expired that its node still uses.
 */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
public final class ClockedService implements AutoCloseable {
  /** Nodes renew five times in this time, by their own clocks. */
  public static final Duration LEASE = Duration.ofMillis(750);

  private static final Duration MOST_AHEAD = LEASE.dividedBy(2);

  private final MetadataService service;
  private final RpcServer server;

  /** When each running node has joined or renewed its lease last. */
  private final Map<Integer, Instant> heard = new ConcurrentHashMap<>();

  private volatile Instant now = Instant.EPOCH;

  public ClockedService(RpcTransport transport, InetSocketAddress address) throws IOException {
    Replica replica = new Replica();
    service =
        new MetadataService(
            new MetadataOptions(
                "test",
                "here",
                LEASE,
                LEASE,
                MetadataOptions.DEFAULT_SESSION_LEASE,
                Duration.ZERO,
                MetadataOptions.DEFAULT_RELEASE_AFTER),
            replica,
            new LocalLog(replica),
            null,
            transport,
            new CompositeMeterRegistry(),
            new Clocks(InstantSource.system(), () -> now),
            HeapLimit.ofProcess());
    server = transport.serve(address, this::handle);
  }

  private void handle(Request request, RpcResponder responder) {
    Instant received = now;
    service.handle(
        request,
        reply -> {
          if (reply.hasJoined()) {
            heard.put(reply.getJoined().getNode(), received);
          } else if (reply.hasRenewed()) {
            heard.replace(request.getMembership().getRenew().getNode(), received);
          }
          responder.reply(reply);
        });
  }

  public InetSocketAddress address() {
    return server.address();
  }

  /** The clock no longer waits for this node, until it joins again. */
  public void ended(NodeId node) {
    heard.remove(node.value());
  }

  /** Moves the clock by this time, or as far as the running nodes allow. */
  public synchronized void advance(Duration most) {
    Instant next = now.plus(most.compareTo(MOST_AHEAD) < 0 ? most : MOST_AHEAD);
    for (Instant last : heard.values()) {
      next = next.isAfter(last.plus(MOST_AHEAD)) ? last.plus(MOST_AHEAD) : next;
    }
    now = next.isAfter(now) ? next : now;
    service.tick();
    service.expireLeases();
  }

  @Override
  public void close() {
    server.close();
    service.close();
  }
}
