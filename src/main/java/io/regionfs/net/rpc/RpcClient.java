package io.regionfs.net.rpc;

import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes calls to one peer. It connects when a call needs it, and again after a connection was lost.
 * Safe for use by many threads.
 */
public interface RpcClient extends AutoCloseable {
  /**
   * Sends the request and waits for its reply.
   *
   * <p>An error of the peer is a reply with an errno, not an exception. So is a message that is
   * larger than {@link RpcTransport#MAX_CALL_BYTES}: E2BIG for a request, which is not sent, and
   * EOVERFLOW for a reply. Repeating such a call does not help.
   *
   * @throws RpcException if no reply came within the deadline, or if the connection was lost or
   *     could not be made
   * @throws InterruptedException if the calling thread was interrupted while it waited; the outcome
   *     is unknown
   */
  default Reply call(Request request, Duration deadline) throws RpcException, InterruptedException {
    return call(request, deadline, () -> false);
  }

  /**
   * As {@link #call(Request, Duration)}, but the caller can give up while it waits.
   *
   * @param abandoned says whether the caller gives up. The waiting thread calls it several times a
   *     second, so it must not wait. If it returns true, the call ends with an {@link
   *     RpcException}. The outcome is unknown if the request was sent.
   */
  Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
      throws RpcException, InterruptedException;

  /**
   * The same, and the server may {@linkplain RpcResponder#attachPayload attach a payload} to its
   * reply, if this transport can carry one.
   *
   * @param payload the caller closes it, also after a failure; null: none is wanted
   */
  default Reply call(
      Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    return call(request, deadline, abandoned);
  }

  /**
   * Breaks the connection, if there is one, so that a request that its caller has given up does not
   * wait in a socket and arrive long after. Calls in flight fail; the next one connects again.
   */
  default void hangUp() {}

  /** Fails the calls in flight and closes the connection. May be called twice. */
  @Override
  void close();
}
