package io.regionfs.net.rpc.links;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.rpc.Pings;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows which link to a peer works. A check pings the peer in the background, with full frames. The
 * link changes only if the peer answers over another one and still not over this one. Thread-safe.
 */
final class PeerLinks implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerLinks.class);

  /** A link is suspect after so long without an answer. */
  static final Duration SILENCE = Duration.ofMillis(400);

  final List<ByteString> ips;
  private final Environment environment;
  private final List<RpcTransport> transports;
  private final List<InetAddress> further;
  private final List<InetSocketAddress> addresses;
  private volatile int link;

  /** Pings have connections of their own, so they do not wait behind calls. */
  @GuardedBy("this")
  private final Map<Integer, RpcClient> pings = new HashMap<>();

  @GuardedBy("this")
  private CompletableFuture<Void> check = CompletableFuture.completedFuture(null);

  PeerLinks(
      Environment environment,
      List<RpcTransport> transports,
      InetSocketAddress peer,
      List<ByteString> ips)
      throws UnknownHostException {
    this.environment = environment;
    this.transports = transports;
    this.ips = ips;
    further = new ArrayList<>();
    for (ByteString ip : ips.subList(0, Math.min(ips.size(), transports.size() - 1))) {
      further.add(InetAddress.getByAddress(ip.toByteArray()));
    }
    addresses = route().beside(peer);
  }

  int link() {
    return link;
  }

  RpcTransport.Route route() {
    return new RpcTransport.Route(further, link);
  }

  InetSocketAddress address(int over) {
    return addresses.get(over);
  }

  /** Begins a check, unless one is under way. The result completes at its end. */
  @CanIgnoreReturnValue
  synchronized CompletableFuture<Void> check(boolean readOnlyHost) {
    if (check.isDone()) {
      CompletableFuture<Void> done = new CompletableFuture<>();
      check = done;
      environment.execute(() -> {
        try {
          findLink(readOnlyHost);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        } finally {
          done.complete(null);
        }
      });
    }
    return check;
  }

  private void findLink(boolean readOnlyHost) throws InterruptedException {
    int used = link;
    if (answers(used, SILENCE, readOnlyHost)) {
      return;
    }
    for (int other = 0; other < addresses.size(); other++) {
      if (other != used && answers(other, SILENCE, readOnlyHost)) {
        // Twice, because an overloaded host answers some pings in time and others not.
        if (!answers(used, SILENCE.multipliedBy(2), readOnlyHost)
            && answers(other, SILENCE, readOnlyHost)
            && !answers(used, SILENCE, readOnlyHost)) {
          LOG.warn(
              "{} does not answer: RPCs go to {} now",
              SocketAddressText.of(address(used)),
              SocketAddressText.of(address(other)));
          link = other;
          pinger(used, readOnlyHost).hangUp();
        }
        return;
      }
    }
  }

  private boolean answers(int over, Duration within, boolean readOnlyHost)
      throws InterruptedException {
    try {
      return pinger(over, readOnlyHost).call(Pings.FULL, within).getErrno() == 0;
    } catch (RpcException e) {
      LOG.debug("No answer from {}: {}", address(over), e.getMessage());
      return false;
    }
  }

  private synchronized RpcClient pinger(int over, boolean readOnlyHost) {
    return pings.computeIfAbsent(
        over, key -> FailOverClient.open(transports.get(over), address(over), readOnlyHost));
  }

  @Override
  public synchronized void close() {
    pings.values().forEach(RpcClient::close);
  }
}
