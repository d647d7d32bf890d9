package io.regionfs.net.rpc;

import io.regionfs.proto.Request;

/** Answers the requests that a server receives. */
public interface RpcHandler {
  /**
   * Answers a request through the responder exactly once, now or later, from any thread. This
   * method runs in a thread of the transport, so it must not block and must not throw. A handler
   * uses an executor of its own for work that takes long. The transport answers pings itself.
   */
  void handle(Request request, RpcResponder responder);
}
