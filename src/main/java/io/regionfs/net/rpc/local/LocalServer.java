package io.regionfs.net.rpc.local;

import io.regionfs.net.rpc.GuardedHandler;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A registered handler, and the calls that wait for its replies. */
final class LocalServer implements RpcServer {
  private final LocalTransport transport;
  private final InetSocketAddress address;
  private final GuardedHandler handler;
  private final Set<LocalCall> calls = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  LocalServer(LocalTransport transport, InetSocketAddress address, RpcHandler handler) {
    this.transport = transport;
    this.address = address;
    this.handler = new GuardedHandler(handler);
  }

  @Override
  public InetSocketAddress address() {
    return address;
  }

  /**
   * Passes the request to the handler. The call ends with its reply, or when this server is closed.
   */
  void accept(Request request, LocalCall call) {
    if (closed) {
      call.fail(RpcException.Outcome.NOT_SENT, "no server at " + address);
      return;
    }
    calls.add(call);
    if (closed) {
      call.fail(RpcException.Outcome.NOT_SENT, "no server at " + address);
    } else {
      handler.handle(request, call);
    }
  }

  void forget(LocalCall call) {
    calls.remove(call);
  }

  @Override
  public void close() {
    closed = true;
    transport.forget(this);
    calls.forEach(call ->
        call.fail(RpcException.Outcome.UNKNOWN, "the server at " + address + " was closed"));
  }
}
