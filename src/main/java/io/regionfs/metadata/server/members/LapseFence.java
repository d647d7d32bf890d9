package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.EndLapsedWrites;
import io.regionfs.proto.Operation;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Ends the lapsed writes of a node, once the hosts of these files have closed the connections of
 * its dead processes. A write that such a process has sent may lie in a socket buffer for seconds,
 * and must not change a file that has been settled.
 *
 * @param nodes null: nodes cannot be called
 */
record LapseFence(Namespace names, Proposals proposals, @Nullable NodeCalls nodes) {
  private static final Duration ATTEMPT = Duration.ofSeconds(1);

  /** Yields false if a host has not answered. Nothing is proposed then. */
  CompletableFuture<Boolean> fenceAndEnd(EndLapsedWrites end) {
    return fence(end.getNode(), end.getLiving() ? end.getIncarnation() : 0)
        .thenApply(fenced -> {
          if (fenced) {
            proposals.proposeUnanswered(Operation.newBuilder().setEndLapsedWrites(end).build());
          }
          return fenced;
        });
  }

  private CompletableFuture<Boolean> fence(int node, long spared) {
    return nodes == null
        ? CompletableFuture.completedFuture(true)
        : nodes.fenceAllBut(node, spared, names.hostsOfLapsedWrites(node), ATTEMPT);
  }
}
