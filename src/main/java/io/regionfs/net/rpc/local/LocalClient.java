package io.regionfs.net.rpc.local;

import io.regionfs.net.auth.NobodyListensException;
import io.regionfs.net.rpc.LargeCalls;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/** Calls the server that is registered at the address at the time of the call. */
final class LocalClient implements RpcClient {
  private final LocalTransport transport;
  private final InetSocketAddress peer;
  private final Set<LocalCall> calls = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  LocalClient(LocalTransport transport, InetSocketAddress peer) {
    this.transport = transport;
    this.peer = peer;
  }

  @Override
  public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    long deadlineNanos = System.nanoTime() + deadline.toNanos();
    return LargeCalls.call(request, small -> call(small, deadlineNanos, abandoned));
  }

  private Reply call(Request request, long deadlineNanos, BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    LocalServer server = transport.serverAt(peer);
    if (server == null) {
      throw new RpcException(
          Outcome.NOT_SENT, "no server at " + peer, new NobodyListensException());
    }
    LocalCall call = new LocalCall();
    calls.add(call);
    try {
      if (closed) {
        throw new RpcException(Outcome.NOT_SENT, "the client is closed");
      }
      server.accept(request, call);
      return call.await(deadlineNanos, abandoned);
    } finally {
      calls.remove(call);
      server.forget(call);
    }
  }

  @Override
  public void close() {
    closed = true;
    transport.forget(this);
    calls.forEach(call -> call.fail(Outcome.UNKNOWN, "the client was closed"));
  }
}
