package io.regionfs.metadata.server.locks;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.log.LogFullException;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.LockMarks;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockMarkList;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Reads and changes the {@link LockMarks} for a leader. */
final class MarkCommands {
  private static final int MOST_AT_ONCE = 1_000;

  private final TermEventLoop term;
  private final Proposals proposals;
  private final DelegationRecalls delegations;

  MarkCommands(TermEventLoop term, Proposals proposals, DelegationRecalls delegations) {
    this.term = term;
    this.proposals = proposals;
    this.delegations = delegations;
  }

  List<LockMark> all() {
    return term.names().inodes().lockMarks().all().toList();
  }

  List<LockMark> of(long file) {
    return term.names().inodes().lockMarks().of(file);
  }

  long number(long file, int node) {
    return term.names().inodes().lockMarks().number(file, node);
  }

  /** Begins in a later event. Fails if the outcome is not known. */
  CompletableFuture<Reply> add(LockMark mark) {
    return CompletableFuture.completedFuture(mark)
        .thenComposeAsync(this::propose, term)
        .exceptionallyCompose(failure ->
            Proposals.cause(failure) instanceof LogFullException full
                ? CompletableFuture.completedFuture(
                    FixedReplies.refusal(Errno.ENOSPC, "no change is taken: " + full.getMessage()))
                : CompletableFuture.failedFuture(failure));
  }

  /** A file that is delegated to another node comes back first, with that node's mark. */
  private CompletableFuture<Reply> propose(LockMark mark) {
    return proposals
        .propose(Operation.newBuilder().setAddLockMark(mark).build())
        .thenCompose(reply ->
            reply.getDelegatedCount() == 0
                ? CompletableFuture.completedFuture(reply)
                : delegations.afterReturn(
                    mark.getNode(), reply.getDelegatedList(), () -> propose(mark)));
  }

  /** Tries once. */
  void end(List<LockMark> marks) {
    for (int i = 0; i < marks.size(); i += MOST_AT_ONCE) {
      List<LockMark> some = marks.subList(i, Math.min(marks.size(), i + MOST_AT_ONCE));
      proposals.proposeUnanswered(
          Operation.newBuilder()
              .setEndLockMarks(LockMarkList.newBuilder().addAllMarks(some))
              .build());
    }
  }
}
