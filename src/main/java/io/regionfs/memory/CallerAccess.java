package io.regionfs.memory;

import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.Access;
import io.regionfs.proto.Request;

/** Decides which keys a home may give to the host that calls it. */
public final class CallerAccess {
  private CallerAccess() {}

  /**
   * The most that the caller's keys may permit. A host that is read-only of its own accord connects
   * like a host that may write, so it needs keys of the same protection domain.
   */
  public static Access of(Request request, RpcResponder responder) {
    if (responder.isToReadOnlyHost()) {
      return Access.READ_ONLY_HOSTS;
    }
    return request.getReadOnly() ? Access.REMOTE_READ : Access.REMOTE_WRITE;
  }
}
