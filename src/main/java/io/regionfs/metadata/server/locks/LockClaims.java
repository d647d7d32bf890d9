package io.regionfs.metadata.server.locks;

import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.LockClaim;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Has nodes claim their locks: after a fail-over, after a restart of their process, and when they
 * are no longer alone with a file. Unlike the recall of a cache lease, such a call does not wait
 * for the node's kernel, and is needed until the node's membership has ended.
 */
final class LockClaims {
  private static final int MOST_FILES = 1_000;
  private static final Duration ATTEMPT = Duration.ofMillis(500);
  private static final Duration PAUSE = Duration.ofMillis(50);

  private final TermEventLoop term;
  private final @Nullable NodeCalls nodes;
  private final LeaderLocks locks;

  /** The nodes that are being called, each with its files. */
  private final Map<Integer, Set<Long>> due = new HashMap<>();

  LockClaims(TermEventLoop term, @Nullable NodeCalls nodes, LeaderLocks locks) {
    this.term = term;
    this.nodes = nodes;
    this.locks = locks;
  }

  boolean canCall() {
    return nodes != null;
  }

  /** Asks until the node has claimed the file's locks, or has lost its mark. */
  void require(LockMark mark) {
    Set<Long> files = due.get(mark.getNode());
    if (files != null) {
      files.add(mark.getInode());
    } else {
      Set<Long> first = new LinkedHashSet<>(List.of(mark.getInode()));
      due.put(mark.getNode(), first);
      term.execute(() -> askAgain(mark.getNode(), first));
    }
  }

  private void askAgain(int node, Set<Long> files) {
    LockClaim.Builder claim = LockClaim.newBuilder();
    for (Iterator<Long> next = files.iterator();
        next.hasNext() && claim.getInodesCount() < MOST_FILES; ) {
      long file = next.next();
      if (locks.isUnclaimed(file, node)) {
        claim.addInodes(file);
      } else {
        next.remove();
      }
    }
    if (files.isEmpty()) {
      due.remove(node);
      return;
    }
    var _ =
        ask(node, claim)
            .thenAccept(answered ->
                term.schedule(answered ? Duration.ZERO : PAUSE, () -> askAgain(node, files)));
  }

  /** Until a node has claimed a file's locks, the loss of its host would delay those of others. */
  void askForUnused(int node, List<Long> files) {
    int count = Math.min(files.size(), MOST_FILES);
    var _ =
        ask(node, LockClaim.newBuilder().setIfUnused(true).addAllInodes(files.subList(0, count)))
            .thenAccept(answered -> {
              if (answered && count < files.size()) {
                askForUnused(node, files.subList(count, files.size()));
              }
            });
  }

  /** Asks once. Completes in a later event, with whether the node has answered. */
  CompletableFuture<Boolean> ask(int node, LockClaim.Builder claim) {
    for (long file : claim.getInodesList()) {
      claim.setAbove(Math.max(claim.getAbove(), locks.outdatedUpTo(file, node)));
    }
    return call(node, Recall.newBuilder().setLockClaim(claim))
        .thenApplyAsync(
            reply -> reply.isPresent() && locks.onClaim(node, reply.get().getClaimedLocks()), term);
  }

  /** Calls once. A node that waits for a lock also asks by itself. */
  void tell(int node, Recall.Builder message) {
    var _ = call(node, message);
  }

  private CompletableFuture<Optional<Reply>> call(int node, Recall.Builder message) {
    return nodes == null
        ? CompletableFuture.completedFuture(Optional.empty())
        : nodes.call(node, Request.newBuilder().setRecall(message.setTerm(term.number())), ATTEMPT);
  }
}
