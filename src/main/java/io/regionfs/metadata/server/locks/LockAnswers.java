package io.regionfs.metadata.server.locks;

import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.server.locks.LockQueue.Ask;
import io.regionfs.metadata.server.locks.LockQueue.Holder;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.LockAnswer;
import io.regionfs.proto.LockOutcome;
import io.regionfs.proto.LockReports;
import io.regionfs.proto.Recall;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;

/**
 * Brings nodes the outcomes of their requests for locks: in the answer to their call if that is
 * soon, otherwise in a call of the leader.
 *
 * <p>A grant needs no barrier. The node has a mark, so a later leader grants nothing before the
 * node has claimed, and from then on the node ignores this one. A refusal does need one.
 */
final class LockAnswers {
  /** A request keeps its place over a fail-over only after an answer has named it. */
  private static final Duration LONGEST_HOLD = Duration.ofMillis(50);

  /** A connection has few places for calls, and the unlock needs one. */
  private static final int MOST_HELD_PER_NODE = 4;

  private final TermEventLoop term;
  private final Proposals proposals;
  private final LockClaims nodes;
  private final BiPredicate<LockQueue, Holder> mayBeAlone;
  private final Map<Integer, Integer> heldCalls = new HashMap<>();

  LockAnswers(
      TermEventLoop term,
      Proposals proposals,
      LockClaims nodes,
      BiPredicate<LockQueue, Holder> mayBeAlone) {
    this.term = term;
    this.proposals = proposals;
    this.nodes = nodes;
    this.mayBeAlone = mayBeAlone;
  }

  CompletableFuture<LockAnswer> answer(LockQueue queue, Holder holder, LockReports call) {
    Ask ask = holder.asks.get(call.getAwaited());
    if (ask == null
        || ask.outcome != null
        || heldCalls.getOrDefault(holder.node, 0) >= MOST_HELD_PER_NODE) {
      return answerNow(queue, holder, call.getConfirmed());
    }
    heldCalls.merge(holder.node, 1, Integer::sum);
    CompletableFuture<Void> due = ask.decided.copy();
    Environment.Timer timer = term.schedule(LONGEST_HOLD, () -> due.complete(null));
    return due.thenCompose(over -> {
      timer.cancel();
      heldCalls.computeIfPresent(holder.node, (node, count) -> count == 1 ? null : count - 1);
      return answerNow(queue, holder, call.getConfirmed());
    });
  }

  /** Calls the node, unless an answer of the present event has the outcome. */
  void onDecided(Ask ask, Holder holder) {
    term.execute(() -> {
      if (!ask.answered) {
        var _ =
            answerNow(ask.queue, holder, false)
                .thenAccept(
                    answer -> nodes.tell(holder.node, Recall.newBuilder().setLockAnswer(answer)));
      }
    });
  }

  private CompletableFuture<LockAnswer> answerNow(
      LockQueue queue, Holder holder, boolean confirmed) {
    holder.alone |= nodes.canCall() && mayBeAlone.test(queue, holder);
    LockAnswer.Builder answer =
        LockAnswer.newBuilder()
            .setTerm(term.number())
            .setMembership(holder.membership)
            .setInode(queue.file)
            .setNumber(holder.number)
            .setAlone(holder.alone);
    boolean needsBarrier = confirmed;
    for (Ask ask : holder.asks.values()) {
      LockOutcome.Builder outcome =
          LockOutcome.newBuilder().setRequest(ask.lock.getRequest()).setPlace(ask.place);
      if (ask.outcome != null) {
        outcome
            .setDecided(true)
            .setErrno(ask.outcome.getErrno())
            .setDetail(ask.outcome.getDetail());
        ask.answered = true;
        needsBarrier |= ask.isRefused();
      }
      answer.addOutcomes(outcome);
    }
    return needsBarrier
        ? proposals.barrier().thenApply(passed -> answer.build())
        : CompletableFuture.completedFuture(answer.build());
  }
}
