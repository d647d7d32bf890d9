package io.regionfs.rpc;

import io.regionfs.proto.Reply;

/** Sends the reply to one request. */
@FunctionalInterface
public interface RpcResponder {
  /**
   * Sends the reply. If the caller is gone, the reply is dropped silently. Never blocks for long,
   * never throws.
   */
  void reply(Reply reply);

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
}
