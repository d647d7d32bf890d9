package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.net.rpc.LargeCalls;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes calls over one connection at a time, which is made when a call needs it. Threads of the
 * transport connect and release, so deadlines and interrupts of the caller always work.
 */
final class DarpcClient implements RpcClient {
  private static final Logger LOG = LoggerFactory.getLogger(DarpcClient.class);
  private static final Duration LONGEST_DEADLINE = Duration.ofDays(365);

  private final DarpcTransport transport;
  private final InetSocketAddress peer;
  private final boolean toReadOnlyHost;
  private final Object lock = new Object();

  /** All places of a connection but two: one is for pings, and one for a lease's renewal. */
  private final Semaphore ordinaryPlaces;

  /** The connection, or the attempt to make it. Replaced after the connection was lost. */
  @GuardedBy("lock")
  private @Nullable CompletableFuture<ClientConnection> connection;

  @GuardedBy("lock")
  private boolean closed;

  /**
   * @param toReadOnlyHost whether the peer is on a read-only host, which knows another secret
   */
  DarpcClient(DarpcTransport transport, InetSocketAddress peer, boolean toReadOnlyHost) {
    this.transport = transport;
    this.peer = peer;
    this.toReadOnlyHost = toReadOnlyHost;
    this.ordinaryPlaces = new Semaphore(Math.max(1, transport.options().depth() - 2), true);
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
    Duration wait = deadline.compareTo(LONGEST_DEADLINE) < 0 ? deadline : LONGEST_DEADLINE;
    long endNanos = System.nanoTime() + wait.toNanos();
    CallWait waiting = new CallWait(endNanos, abandoned);
    Request sent = transport.isReadOnly() ? request.toBuilder().setReadOnly(true).build() : request;
    if (request.getMembership().hasRenew()) {
      return LargeCalls.call(sent, small -> call(small, waiting, null));
    }
    while (!ordinaryPlaces.tryAcquire(waiting.sliceNanos(), TimeUnit.NANOSECONDS)) {
      if (waiting.isOver()) {
        throw new RpcException(Outcome.NOT_SENT, "too many calls before this one");
      }
    }
    try {
      return LargeCalls.call(sent, new Pieces(waiting, payload));
    } finally {
      ordinaryPlaces.release();
    }
  }

  /** The pieces of a large request do not wait for each other, while the connection has room. */
  private final class Pieces implements LargeCalls.SmallCall {
    private final CallWait waiting;
    private final @Nullable Payload payload;

    Pieces(CallWait waiting, @Nullable Payload payload) {
      this.waiting = waiting;
      this.payload = payload;
    }

    @Override
    public Reply call(Request request) throws RpcException, InterruptedException {
      return DarpcClient.this.call(request, waiting, request.hasPiece() ? null : payload);
    }

    @Override
    public void post(Request request) throws RpcException, InterruptedException {
      if (!connected(waiting).tryPostUnawaited(request, waiting)) {
        var _ = call(request);
      }
    }
  }

  private Reply call(Request request, CallWait waiting, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    while (true) {
      ClientConnection current = connected(waiting);
      PendingCall call = current.send(request, waiting, payload);
      if (call != null) {
        return current.await(call, waiting);
      } // else the connection was lost before the request was sent: use the next one
    }
  }

  private ClientConnection connected(CallWait waiting) throws RpcException, InterruptedException {
    CompletableFuture<ClientConnection> attempt;
    synchronized (lock) {
      if (closed) {
        throw new RpcException(Outcome.NOT_SENT, "the client is closed");
      }
      if (connection == null || isSpent(connection)) {
        connection = new CompletableFuture<>();
        CompletableFuture<ClientConnection> made = connection;
        transport.execute(() -> connect(made));
      }
      attempt = connection;
    }
    do {
      try {
        return attempt.get(waiting.sliceNanos(), TimeUnit.NANOSECONDS);
      } catch (TimeoutException e) {
        LOG.trace("not connected to {} yet", peer);
      } catch (ExecutionException e) {
        Throwable cause = e.getCause() != null ? e.getCause() : e;
        throw new RpcException(
            Outcome.NOT_SENT, "cannot connect to " + peer + ": " + cause.getMessage(), cause);
      }
    } while (!waiting.isOver());
    throw new RpcException(Outcome.NOT_SENT, "not connected to " + peer + " in time");
  }

  private static boolean isSpent(CompletableFuture<ClientConnection> attempt) {
    return attempt.isCompletedExceptionally()
        || (attempt.isDone() && attempt.join().isLost()); // done: join does not wait
  }

  /** Runs in a thread of the transport. */
  private void connect(CompletableFuture<ClientConnection> attempt) {
    ClientConnection made;
    try {
      InetSocketAddress address = SocketAddressText.resolve(peer);
      made = transport.newConnection();
      made.connect(transport.source(), address, toReadOnlyHost);
      LOG.debug("connected to {}", peer);
    } catch (IOException | InterruptedException | RuntimeException | OutOfMemoryError e) {
      LOG.debug("cannot connect to {}: {}", peer, e.toString());
      attempt.completeExceptionally(e);
      return;
    }
    if (!attempt.complete(made)) {
      made.lose("the client was closed");
    }
  }

  /** Drops a lost connection at once, so that its buffers do not stay until the next call. */
  void forgetLost() {
    synchronized (lock) {
      if (connection != null && isSpent(connection)) {
        connection = null;
      }
    }
  }

  @Override
  public void hangUp() {
    CompletableFuture<ClientConnection> current;
    synchronized (lock) {
      current = connection;
    }
    if (current != null && current.isDone() && !current.isCompletedExceptionally()) {
      current.join().lose("a call was given up");
    }
  }

  /** Closes the connection and ends its calls. The outcome of calls in flight is unknown. */
  void loseConnection(String reason) {
    CompletableFuture<ClientConnection> last;
    synchronized (lock) {
      closed = true;
      last = connection;
      connection = null;
    }
    if (last != null && !last.completeExceptionally(new IOException(reason))) {
      if (!last.isCompletedExceptionally()) {
        last.join().lose(reason);
      }
    }
  }

  @Override
  public void close() {
    loseConnection("the client was closed");
    transport.forget(this);
  }
}
