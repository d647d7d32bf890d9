package io.regionfs.memory.homes;

import io.regionfs.base.threads.Environment;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.homes.SpareClients.Spare;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.Connection;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a home, with a client to call it. When the connection is closed, all slots and
 * exposures that the home gave out over it count as invalid.
 *
 * <p>Calls and transfers each pass a {@link Window}. So a heartbeat or a renewal finds only a
 * bounded amount of work ahead of it, however many threads use the connection.
 */
public final class HomeConnection {
  /** Fewer than the transport has in flight, so that calls which do not queue find a place. */
  private static final int CALL_PLACES = 12;

  /** A transfer takes a place for each {@link #PLACE_BYTES}, and at most a quarter of all. */
  private static final int TRANSFER_PLACES = 64;

  private static final long PLACE_BYTES = 256 << 10;

  private final Connection connection;
  private final RpcClient client;
  private final RpcClient polls;
  private final KnownRound round;
  private final Window calls;
  private final Window transfers;
  private final SpareClients spares;
  private final AdaptiveTimeout adaptiveTimeout;

  /** So many that each processor can have a read in flight. */
  static int sparesFor(int processors) {
    return (processors - 1) / CALL_PLACES;
  }

  /**
   * @param polls for {@link #poll}. On the first client, a waiting poll would receive the replies
   *     of other threads, which costs each of them a switch
   * @param hosts as for {@link SpareClients}
   */
  HomeConnection(
      Environment environment,
      Connection connection,
      RpcClient client,
      RpcClient polls,
      List<RpcClient> spares,
      int hosts,
      AdaptiveTimeout adaptiveTimeout) {
    this.adaptiveTimeout = adaptiveTimeout;
    this.spares =
        new SpareClients(
            environment,
            spares.stream()
                .map(one -> new Spare(one, new Window(environment, CALL_PLACES)))
                .toList(),
            hosts);
    this.connection = connection;
    this.client = client;
    this.polls = polls;
    this.round = new KnownRound(environment);
    this.calls = new Window(environment, CALL_PLACES);
    this.transfers = new Window(environment, TRANSFER_PLACES);
  }

  public Connection connection() {
    return connection;
  }

  public KnownRound round() {
    return round;
  }

  AdaptiveTimeout patience() {
    return adaptiveTimeout;
  }

  RpcClient client() {
    return client;
  }

  /**
   * Waits until a batch with so many bytes may be executed. {@link #endTransfer} must follow. The
   * transfers ahead have deadlines, and the first that misses its own ends all.
   */
  public void beginTransfer(long bytes) throws InterruptedException {
    boolean entered = transfers.tryEnter(placesFor(bytes));
    while (!entered) {
      entered = transfers.enter(placesFor(bytes), Connection.FENCED_AFTER);
    }
  }

  /** The same, but an interrupt only stays pending. */
  public void beginTransferUninterruptibly(long bytes) {
    try {
      beginTransfer(bytes);
    } catch (InterruptedException e) {
      beginTransferUninterruptibly(bytes);
      Thread.currentThread().interrupt();
    }
  }

  public void endTransfer(long bytes) {
    transfers.leave(placesFor(bytes), true);
  }

  private static int placesFor(long bytes) {
    return (int) Math.max(1, Math.min(TRANSFER_PLACES / 4, bytes / PLACE_BYTES));
  }

  /**
   * Calls the home. If the thread is interrupted while a change is under way, the connection is
   * given up, as in a transfer: the change must not arrive after later ones.
   */
  Reply call(
      Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    if (isUrgent(request.getHome())) {
      return send(request, deadline, abandoned, payload);
    }
    boolean maySpread = request.getHome().hasReadFiles();
    Spare spare = maySpread ? spares.enterInTurn(calls) : null;
    boolean queues = spare == null && !calls.tryEnter(1);
    if (queues && maySpread) {
      spare = spares.enterAny();
    }
    if (spare != null) {
      try {
        return spare.client().call(request, deadline, abandoned, payload);
      } finally {
        spare.calls().leave(1, true);
      }
    }
    if (queues && !calls.enter(1, deadline)) {
      throw new RpcException(RpcException.Outcome.NOT_SENT, "earlier calls are not answered");
    }
    Reply reply = null;
    try {
      if (queues) {
        requireStillAllowed();
      }
      reply = send(request, deadline, abandoned, payload);
      return reply;
    } finally {
      calls.leave(1, reply != null);
    }
  }

  /** Makes a call that changes nothing and waits at the home. It takes no place in the window. */
  Reply poll(Request request, Duration deadline) throws RpcException, InterruptedException {
    return polls.call(request, deadline, () -> !connection.isOpen());
  }

  private void requireStillAllowed() throws RpcException {
    if (!connection.isOpen()) {
      throw new RpcException(RpcException.Outcome.NOT_SENT, "the connection has ended");
    }
    AttemptGuard.check();
  }

  /** Whether the call renews a right that the home takes away after some seconds. */
  private static boolean isUrgent(HomeCall call) {
    return call.hasRenewTurn();
  }

  private Reply send(
      Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    try {
      return client.call(request, deadline, abandoned, payload);
    } catch (InterruptedException e) {
      if (!isHarmlessWhenLate(request.getHome())) {
        connection.abandon();
      }
      throw e;
    }
  }

  /**
   * Closes a connection that has failed. The home refuses what is still under way, transfers and
   * calls, before it accepts the next connection.
   */
  public void abandon() {
    connection.abandon();
  }

  private static boolean isHarmlessWhenLate(HomeCall call) {
    return switch (call.getCallCase()) {
      case ATTACH, STAT, SEEK, DESCRIBE, READ_FILES, READ_WORDS, EXPOSE, RETURN_LOAN, CACHE, LOAD ->
          true;
      case USE_WORD -> !call.getUseWord().hasChange();
      default -> false;
    };
  }
}
