package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.delegations.JournalRecalls;
import io.regionfs.metadata.server.term.TermEventLoop;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * The only node of a cluster may reserve all that it holds. Its loss would then block what a second
 * node stores. So a join is answered only when the first node has given that up, or has no lease.
 */
final class SoleNode {
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final TermEventLoop term;
  private final JournalRecalls journals;

  /**
   * The node that may have heard that it is alone, without having reserved anything yet; 0: none.
   */
  private int told;

  SoleNode(TermEventLoop term, JournalRecalls journals) {
    this.term = term;
    this.journals = journals;
  }

  void onToldAlone(int node) {
    told = node;
  }

  /** Completes when a node that has just been added may begin its work. */
  CompletableFuture<Void> makeWayFor(int joining) {
    int sole = told != 0 ? told : reserving();
    if (sole == 0 || sole == joining) {
      return CompletableFuture.completedFuture(null);
    }
    return journals
        .recallAllOf(sole)
        .thenCompose(sent -> {
          told = 0;
          return reserving() == 0
              ? CompletableFuture.completedFuture(null)
              : term.pause(PAUSE).thenCompose(over -> makeWayFor(joining));
        });
  }

  private int reserving() {
    return term.names()
        .inodes()
        .delegations()
        .reservingEverything()
        .filter(term.names().nodes()::isLiving)
        .findFirst()
        .orElse(0);
  }
}
