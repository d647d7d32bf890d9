package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.util.Endpoint;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.threads.DaemonThreads;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The IP addresses of the other replicas. Names are looked up in the background, so no caller waits
 * for a name server. A name keeps its last address while lookups fail. Safe for use by many
 * threads.
 */
final class PeerLookups implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerLookups.class);
  private static final long REFRESH_NANOS = 500_000_000;

  private final NameServer names;
  private final Consumer<Endpoint> onOutdated;
  private final Map<Endpoint, Supplier<Optional<Endpoint>>> peers = new ConcurrentHashMap<>();
  private final ExecutorService threads = DaemonThreads.pool("raft-lookup");

  interface NameServer {
    /** Returns at least one address. May wait. */
    InetAddress[] addressesOf(String name) throws UnknownHostException;
  }

  /**
   * @param onOutdated gets the former address of a replica that has moved
   */
  PeerLookups(NameServer names, Consumer<Endpoint> onOutdated) {
    this.names = names;
    this.onOutdated = onOutdated;
  }

  /** Empty until a lookup of the name has succeeded. */
  Optional<Endpoint> find(Endpoint peer) {
    return peers.computeIfAbsent(peer, this::source).get();
  }

  private Supplier<Optional<Endpoint>> source(Endpoint peer) {
    if (peer.getIp().matches(SocketAddressText.HOST_NAME)) {
      return new Name(peer)::address;
    }
    Optional<Endpoint> fixed = Optional.of(PeerNames.unescaped(peer));
    return () -> fixed;
  }

  /** Does not wait, because a lookup cannot be interrupted. */
  @Override
  public void close() {
    threads.shutdown();
  }

  private final class Name {
    private final Endpoint peer;
    private final AtomicBoolean lookingUp = new AtomicBoolean();
    private volatile long refreshAt = System.nanoTime();
    private volatile @Nullable Endpoint address;
    private volatile boolean warned;

    Name(Endpoint peer) {
      this.peer = peer;
    }

    Optional<Endpoint> address() {
      if (System.nanoTime() - refreshAt >= 0 && !lookingUp.getAndSet(true)) {
        try {
          threads.execute(this::lookUp);
        } catch (RejectedExecutionException e) {
          LOG.debug("Closing", e);
        }
      }
      return Optional.ofNullable(address);
    }

    private void lookUp() {
      try {
        List<Endpoint> found =
            Stream.of(names.addressesOf(peer.getIp()))
                .map(ip -> new Endpoint(SocketAddressText.of(ip), peer.getPort()))
                .toList();
        Endpoint before = address;
        if (before == null || !found.contains(before)) {
          address = found.get(0);
          if (before != null && !threads.isShutdown()) {
            onOutdated.accept(before);
          }
        }
        warned = false;
      } catch (UnknownHostException e) {
        if (!warned) {
          LOG.warn("Could not look up the replica {}: {}", peer.getIp(), e.getMessage());
        }
        warned = true;
      } finally {
        refreshAt = System.nanoTime() + REFRESH_NANOS;
        lookingUp.set(false);
      }
    }
  }
}
