package io.regionfs.net.rpc;

import io.regionfs.proto.Reply;
import java.util.function.BooleanSupplier;

/** Sends the reply to one request. */
@FunctionalInterface
public interface RpcResponder {
  /**
   * Sends the reply. If the caller is gone, the reply is dropped silently. Never blocks for long,
   * never throws.
   */
  void reply(Reply reply);

  /**
   * Returns the address of memory whose bytes reach the caller's {@link Payload} before the reply.
   * The handler fills all of it, and then replies. Returns 0 if the caller has offered too little
   * memory or this host has none; the bytes then have to be part of the reply. Called at most once.
   */
  default long attachPayload(int bytes) {
    return 0;
  }

  /**
   * Whether the caller has proved only the secret of read-only hosts. Other callers may mark their
   * requests as read-only too, of their own accord.
   */
  default boolean isToReadOnlyHost() {
    return false;
  }

  /**
   * Whether the connection has ended that the request's ticket names. A request that has waited for
   * a thread must not begin then: newer ones may have been carried out meanwhile.
   */
  default boolean isFenced() {
    return false;
  }

  /**
   * Tells whether that connection has ended, and no transfer can arrive over it any more. The
   * result may outlive the request, and is equal for all requests of one connection.
   */
  default BooleanSupplier connectionEnd() {
    return () -> false;
  }
}
