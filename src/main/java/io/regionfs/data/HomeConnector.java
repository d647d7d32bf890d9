package io.regionfs.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.Metadata;
import io.regionfs.model.NodeId;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the connection to one home, and opens it when it is needed. One thread at a time connects,
 * and holds the lock meanwhile.
 */
final class HomeConnector implements AutoCloseable {
  private final NodeId home;
  private final Metadata metadata;
  private final Fabric fabric;
  private final RpcTransport transport;
  private final RemoteOptions options;
  private final ReentrantLock lock = new ReentrantLock();

  private volatile @Nullable HomeConnection current;

  @GuardedBy("lock")
  private @Nullable RpcClient client;

  @GuardedBy("lock")
  private @Nullable InetSocketAddress clientAddress;

  @GuardedBy("lock")
  private boolean closed;

  HomeConnector(
      NodeId home,
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options) {
    this.home = home;
    this.metadata = metadata;
    this.fabric = fabric;
    this.transport = transport;
    this.options = options;
  }

  /** Returns the open connection, or makes one. The exception says why that failed. */
  HomeConnection link() throws TransferException, InterruptedException {
    HomeConnection link = current;
    if (link != null && link.connection().isOpen()) {
      return link;
    }
    ClusterNode node = metadata.node(home);
    if (!lock.tryLock(options.attempt().toNanos(), TimeUnit.NANOSECONDS)) {
      throw new TransferException(Reason.TIMED_OUT, "others still connect to node " + home);
    }
    try {
      return open(node);
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  @SuppressWarnings("MustBeClosedChecker") // closed by drop and close
  private HomeConnection open(ClusterNode node) throws TransferException, InterruptedException {
    HomeConnection link = current;
    if (link != null && link.connection().isOpen()) {
      return link;
    }
    if (closed) {
      throw new TransferException(Reason.DISCONNECTED, "this node is shutting down");
    }
    if (link != null) {
      link.connection().close();
      current = null;
    }
    RpcClient calls = client;
    if (calls == null || !node.rpc().equals(clientAddress)) {
      if (calls != null) {
        calls.close();
      }
      calls = transport.client(node.rpc());
      client = calls;
      clientAddress = node.rpc();
    }
    HomeConnection made =
        new HomeConnection(
            fabric.connect(node.data(), options.attempt()), calls, node.knowsLayouts());
    current = made;
    return made;
  }

  /** Closes a connection that has failed. A newer connection stays open. */
  void drop(HomeConnection link) {
    link.connection().close();
  }

  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      HomeConnection link = current;
      if (link != null) {
        link.connection().close();
      }
      RpcClient calls = client;
      if (calls != null) {
        calls.close();
      }
    } finally {
      lock.unlock();
    }
  }
}
