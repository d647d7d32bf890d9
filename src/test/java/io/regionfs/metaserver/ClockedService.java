package io.regionfs.metaserver;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.ManualEnvironment;
import io.regionfs.threads.SystemEnvironment;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * A metadata service for real nodes, with a clock that follows the real one, and that the test can
 * move on. The clock never gets half a lease ahead of a running node's last renewal. So a slow
 * machine ends no lease, and the service never takes a cache for expired that its node still uses.
 * A node that has ended keeps its lease until the test moves the clock.
 */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
public final class ClockedService implements AutoCloseable {
  /** Nodes renew five times in this time, by their own clocks. */
  public static final Duration LEASE = Duration.ofMillis(750);

  private static final Duration MOST_AHEAD = LEASE.dividedBy(2);

  private static final Duration STEP = Duration.ofMillis(10);

  private final MetadataService service;
  private final RpcServer server;

  /** When each running node has joined or renewed its lease last. */
  private final Map<Integer, Long> heard = new ConcurrentHashMap<>();

  /** The same for nodes that have ended. */
  private final Map<Integer, Long> ended = new ConcurrentHashMap<>();

  private volatile boolean closed;
  private final ManualEnvironment time =
      new ManualEnvironment() {
        @Override
        public Instant timeOfDay() {
          return Instant.now(); // that of the nodes
        }
      };

  public ClockedService(RpcTransport transport, InetSocketAddress address) throws IOException {
    Replica replica = new Replica();
    service =
        new MetadataService(
            time,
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
            HeapLimit.ofProcess());
    server = transport.serve(address, this::handle);
    followRealTime();
  }

  private synchronized void followRealTime() {
    long over = time.nanos() - 2 * LEASE.toNanos();
    ended.values().removeIf(last -> last < over);
    advance(STEP, ended.values());
    if (!closed) {
      SystemEnvironment.ofProcess().schedule(STEP, this::followRealTime);
    }
  }

  private void handle(Request request, RpcResponder responder) {
    long received = time.nanos();
    service.handle(
        request,
        reply -> {
          if (reply.hasJoined()) {
            heard.put(reply.getJoined().getNode(), received);
            ended.remove(reply.getJoined().getNode());
          } else if (reply.hasRenewed()) {
            heard.replace(request.getMembership().getRenew().getNode(), received);
          }
          responder.reply(reply);
        });
  }

  public InetSocketAddress address() {
    return server.address();
  }

  /** {@link #advance} no longer waits for this node, until it joins again. */
  public void ended(NodeId node) {
    ended.put(node.value(), heard.getOrDefault(node.value(), time.nanos()));
    heard.remove(node.value());
  }

  /** Moves the clock by this time, or as far as the running nodes allow. */
  public void advance(Duration most) {
    advance(most, List.of());
  }

  private synchronized void advance(Duration most, Collection<Long> otherRenewals) {
    long step = Math.min(most.toNanos(), MOST_AHEAD.toNanos());
    for (long last : Stream.concat(heard.values().stream(), otherRenewals.stream()).toList()) {
      step = Math.min(step, last + MOST_AHEAD.toNanos() - time.nanos());
    }
    time.pass(Duration.ofNanos(Math.max(0, step)));
  }

  @Override
  public void close() {
    closed = true;
    server.close();
    service.close();
  }
}
