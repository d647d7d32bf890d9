package io.regionfs.net.rpc.darpc;

import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.Reply;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A posted request that waits for its reply. It ends with the reply, when its connection is lost,
 * or at its deadline.
 */
final class PendingCall {
  private final int ticket;
  private final @Nullable Thread caller;
  private volatile @Nullable Reply reply;
  private volatile @Nullable String failure;

  /**
   * @param caller the thread that waits; null: this is a ping, and nobody waits for the reply
   */
  PendingCall(int ticket, @Nullable Thread caller) {
    this.ticket = ticket;
    this.caller = caller;
  }

  int ticket() {
    return ticket;
  }

  boolean isPing() {
    return caller == null;
  }

  boolean isDone() {
    return reply != null || failure != null;
  }

  void complete(Reply received) {
    reply = received;
    wake();
  }

  /** The connection was lost. The peer may have carried out the request. */
  void fail(String reason) {
    failure = reason;
    wake();
  }

  /**
   * Wakes the caller. It then checks whether the call is done, and whether it must drive the
   * connection.
   */
  void wake() {
    if (caller != null) {
      LockSupport.unpark(caller);
    }
  }

  /**
   * The reply, or the reason why there is none. Called when the call is done or its deadline has
   * passed.
   */
  Reply result() throws RpcException {
    Reply received = reply;
    if (received != null) {
      return received;
    }
    String reason = failure;
    throw new RpcException(
        RpcException.Outcome.UNKNOWN, reason != null ? reason : "no reply within the deadline");
  }
}
