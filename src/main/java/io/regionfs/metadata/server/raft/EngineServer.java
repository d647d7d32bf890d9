package io.regionfs.metadata.server.raft;

import com.alipay.remoting.ConnectionEventType;
import com.alipay.sofa.jraft.rpc.ProtobufMsgFactory;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcServer;
import com.alipay.sofa.jraft.rpc.impl.PingRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.GetFileRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.InstallSnapshotRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.ReadIndexRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.RequestVoteRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.TimeoutNowRequestProcessor;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.RpcFactoryHelper;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The server for the engines of the other replicas. It only serves the requests that replicas need
 * from each other. Changes of the group go through the metadata service instead.
 */
final class EngineServer implements AutoCloseable {
  private static final int THREADS = 4;
  private static final int BIND_TRIES = 20;
  private static final long BIND_PAUSE_NANOS = 50_000_000;

  private final RpcServer server;
  private final ExecutorService threads;
  private final AtomicBoolean closed;

  private EngineServer(RpcServer server, ExecutorService threads, AtomicBoolean closed) {
    this.server = server;
    this.threads = threads;
    this.closed = closed;
  }

  /**
   * @param secret what the other replicas must know
   * @param encryption null: the log is not encrypted on its way
   * @throws IOException if the server cannot listen at the address
   */
  static EngineServer start(
      Endpoint endpoint, ClusterSecret secret, @Nullable Encryption encryption) throws IOException {
    awaitFree(endpoint);
    ProtobufMsgFactory.load();
    EngineThreads.startTimerOfCalls();
    RpcServer server = RpcFactoryHelper.rpcFactory().createRpcServer(endpoint);
    EngineRpcFactory.guard(server, endpoint, secret, encryption);
    AtomicBoolean closed = new AtomicBoolean();
    closeLateConnections(server, closed);
    ExecutorService threads = DaemonThreads.pool(THREADS, "raft-server");
    AppendEntriesRequestProcessor appendEntries = EngineThreads.receiver(threads);
    server.registerConnectionClosedEventListener(appendEntries);
    server.registerProcessor(appendEntries);
    server.registerProcessor(new GetFileRequestProcessor(threads));
    server.registerProcessor(new InstallSnapshotRequestProcessor(threads));
    server.registerProcessor(new RequestVoteRequestProcessor(threads));
    server.registerProcessor(new PingRequestProcessor(threads));
    server.registerProcessor(new TimeoutNowRequestProcessor(threads));
    server.registerProcessor(new ReadIndexRequestProcessor(threads));
    try {
      if (server.init(null)) {
        return new EngineServer(server, threads, closed);
      }
      throw new IOException("cannot listen at " + endpoint + " for the other replicas");
    } catch (RuntimeException | IOException e) {
      threads.shutdown();
      throw new IOException("cannot listen at " + endpoint + " for the other replicas", e);
    }
  }

  /**
   * Closes connections that arrive while the server shuts down. The engine's server closes only
   * those that it has at that moment. A later one would stay open: the other replica, perhaps the
   * leader, would get the answer "busy" from the closed server forever, and would never reach the
   * next server on this port.
   */
  private static void closeLateConnections(RpcServer server, AtomicBoolean closed) {
    ((BoltRpcServer) server)
        .getServer()
        .addConnectionEventProcessor(
            ConnectionEventType.CONNECT,
            (address, connection) -> {
              if (closed.get()) {
                connection.close();
              }
            });
  }

  /** Waits for the port. The server of an earlier engine frees it a moment after it was closed. */
  private static void awaitFree(Endpoint endpoint) throws IOException {
    InetAddress address = InetAddress.getByName(endpoint.getIp());
    for (int tries = 1; ; tries++) {
      try (ServerSocket socket = new ServerSocket()) {
        socket.setReuseAddress(true);
        socket.bind(new InetSocketAddress(address, endpoint.getPort()));
        return;
      } catch (IOException e) {
        if (tries == BIND_TRIES) {
          throw new IOException(
              "cannot listen at " + endpoint + " for the other replicas: " + e.getMessage(), e);
        }
        LockSupport.parkNanos(BIND_PAUSE_NANOS);
      }
    }
  }

  @Override
  public void close() {
    closed.set(true);
    server.shutdown();
    threads.shutdown();
  }
}
