package io.regionfs.data;

import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.verbs.Connection;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * A connection to a home, with a client to call it. When the connection is closed, all slots and
 * exposures that the home gave out over it count as invalid.
 *
 * @param knowsLayouts as in {@link io.regionfs.meta.ClusterNode}
 */
record HomeConnection(Connection connection, RpcClient client, boolean knowsLayouts) {
  /**
   * Calls the home. If the thread is interrupted while a change is under way, the connection is
   * given up, as in a transfer: the change must not arrive after later ones.
   */
  Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    try {
      return client.call(request, deadline, abandoned);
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
  void abandon() {
    connection.abandon();
  }

  private static boolean isHarmlessWhenLate(HomeCall call) {
    return switch (call.getCallCase()) {
      case ATTACH, STAT, SEEK, DESCRIBE, READ_FILES, EXPOSE, CACHE -> true;
      default -> false;
    };
  }
}
