package io.regionfs.net.rpc.links;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls a peer over the link that works. A call that waits has the link checked, and ends as over a
 * broken connection when the link changes.
 */
final class FailOverClient implements RpcClient {
  private final MultiLinkTransport transport;
  private final Environment environment;
  private final InetSocketAddress peer;
  private final boolean readOnlyHost;

  @GuardedBy("this")
  private RpcClient client;

  @GuardedBy("this")
  private InetSocketAddress address;

  @GuardedBy("this")
  private boolean closed;

  FailOverClient(MultiLinkTransport transport, InetSocketAddress peer, boolean readOnlyHost) {
    this.transport = transport;
    this.environment = transport.environment;
    this.peer = peer;
    this.readOnlyHost = readOnlyHost;
    address = peer;
    client = open(transport.over(0), peer, readOnlyHost);
  }

  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  static RpcClient open(RpcTransport over, InetSocketAddress address, boolean readOnlyHost) {
    return readOnlyHost ? over.clientOfReadOnlyHost(address) : over.client(address);
  }

  @Override
  public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    return call(request, deadline, abandoned, null);
  }

  @Override
  public Reply call(
      Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    PeerLinks links = transport.linksTo(peer);
    Reply reply =
        links == null
            ? client(0, peer).call(request, deadline, abandoned, payload)
            : call(links, request, deadline, abandoned, payload);
    if (reply.getFurtherIpsCount() > 0 && !reply.getMisdirected()) {
      transport.learn(peer, reply.getFurtherIpsList());
    }
    transport.learnNodes(reply);
    return reply;
  }

  private Reply call(
      PeerLinks links,
      Request request,
      Duration deadline,
      BooleanSupplier abandoned,
      @Nullable Payload payload)
      throws RpcException, InterruptedException {
    long start = environment.nanos();
    int link = links.link();
    try {
      return client(link, links.address(link))
          .call(request, deadline, new Watch(links, link, abandoned), payload);
    } catch (RpcException e) {
      CompletableFuture<Void> check = links.check(readOnlyHost);
      if (e.outcome() != RpcException.Outcome.NOT_SENT) {
        throw e;
      }
      while (!check.isDone() && !left(deadline, start).isNegative() && !abandoned.getAsBoolean()) {
        var _ = environment.await(check, PeerLinks.SILENCE.dividedBy(4));
      }
      Duration left = left(deadline, start);
      if (links.link() == link || left.isNegative() || abandoned.getAsBoolean()) {
        throw e;
      }
      return call(links, request, left, abandoned, payload);
    }
  }

  private Duration left(Duration deadline, long start) {
    return deadline.minusNanos(environment.nanos() - start);
  }

  /** Says whether a waiting call gives up. */
  private final class Watch implements BooleanSupplier {
    private final PeerLinks links;
    private final int link;
    private final BooleanSupplier abandoned;
    private long checkedAt = environment.nanos();

    Watch(PeerLinks links, int link, BooleanSupplier abandoned) {
      this.links = links;
      this.link = link;
      this.abandoned = abandoned;
    }

    @Override
    public boolean getAsBoolean() {
      long now = environment.nanos();
      if (now - checkedAt >= PeerLinks.SILENCE.toNanos()) {
        checkedAt = now;
        links.check(readOnlyHost);
      }
      return links.link() != link || abandoned.getAsBoolean();
    }
  }

  /**
   * The client of the former link is closed, so its requests do not arrive when the link is back.
   */
  private synchronized RpcClient client(int link, InetSocketAddress wanted) {
    if (!closed && !wanted.equals(address)) {
      client.close();
      client = open(transport.over(link), wanted, readOnlyHost);
      address = wanted;
    }
    return client;
  }

  @Override
  public synchronized void hangUp() {
    client.hangUp();
  }

  @Override
  public synchronized void close() {
    closed = true;
    client.close();
  }
}
