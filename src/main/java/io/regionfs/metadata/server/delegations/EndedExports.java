package io.regionfs.metadata.server.delegations;

import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Removes the names in delegated directories of files that have ended with their process. The end
 * of a home cannot wait for their holders, so it leaves these names behind.
 */
public final class EndedExports {
  private static final Duration PAUSE = Duration.ofMillis(250);

  private final TermEventLoop term;
  private final Proposals proposals;
  private final DelegationRecalls delegations;
  private final Alarm nextSweep;
  private boolean sweeping;

  public EndedExports(TermEventLoop term, Proposals proposals, DelegationRecalls delegations) {
    this.term = term;
    this.proposals = proposals;
    this.delegations = delegations;
    this.nextSweep = new Alarm(term, this::sweep);
    nextSweep.setWithin(PAUSE);
  }

  /**
   * Completes when the directories with the file's names are returned, as far as that is possible.
   */
  public CompletableFuture<Void> recallNamesOf(long file) {
    return delegations.recall(heldFor(file));
  }

  private List<Long> heldFor(long file) {
    return term.names().held().namingExport(file);
  }

  /** Called when a command was applied. */
  public void applied(Operation operation) {
    if (operation.hasExpireNode()
        || (operation.hasEndExport() && !heldFor(operation.getEndExport()).isEmpty())) {
      nextSweep.setWithin(Duration.ZERO);
    }
  }

  private void sweep() {
    List<Long> files = sweeping ? List.of() : term.names().held().endedExports();
    if (!files.isEmpty()) {
      sweeping = true;
      var _ =
          term.forEach(files, file -> recallNamesOf(file).thenCompose(over -> endAgain(file)))
              .whenComplete((done, failure) -> {
                sweeping = false;
                nextSweep.setWithin(PAUSE);
              });
    }
  }

  private CompletableFuture<Reply> endAgain(long file) {
    return heldFor(file).isEmpty()
        ? proposals.propose(Operation.newBuilder().setEndExport(file).build())
        : CompletableFuture.completedFuture(FixedReplies.DONE);
  }
}
