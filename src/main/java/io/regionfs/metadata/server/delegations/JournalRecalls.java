package io.regionfs.metadata.server.delegations;

import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Has holders send their journals, so that the service can answer queries about what stays
 * delegated. A query needs a call that began after it had arrived. Queries that arrive during one
 * share the next.
 *
 * <pre>
 * A holder:
 *   (none)  → calling   a query needs it
 *   calling → calling   the call has ended, and further queries have arrived
 *   calling → (none)    otherwise
 * </pre>
 */
public final class JournalRecalls {
  private static final Duration ATTEMPT = Duration.ofSeconds(1);

  private final TermEventLoop term;
  private final Proposals proposals;
  private final @Nullable NodeCalls nodes;

  /** For each holder that is being called: its next call. */
  private final Map<Integer, Call> next = new HashMap<>();

  private record Call(List<Long> looked, CompletableFuture<Boolean> sent) {
    Call() {
      this(new ArrayList<>(), new CompletableFuture<>());
    }
  }

  /**
   * @param nodes null: nodes cannot be called
   */
  public JournalRecalls(TermEventLoop term, Proposals proposals, @Nullable NodeCalls nodes) {
    this.term = term;
    this.proposals = proposals;
    this.nodes = nodes;
  }

  /**
   * Yields true when the state here has all that the holder has done up to now. False if it is
   * silent or has been started again: then only a return helps.
   */
  public CompletableFuture<Boolean> recall(int holder, List<Long> looked) {
    NodeCalls calls = nodes;
    if (calls == null || !term.names().nodes().isLiving(holder)) {
      return CompletableFuture.completedFuture(false);
    }
    boolean calling = next.containsKey(holder);
    Call call = next.computeIfAbsent(holder, key -> new Call());
    if (call.looked.size() < NodeCalls.MOST_RECALLED) {
      call.looked.addAll(looked);
    }
    if (!calling) {
      send(calls, holder);
    }
    return call.sent;
  }

  /** Completes when each node that may have unreported commands has sent them, or has failed to. */
  public CompletableFuture<Void> recallAll() {

    return CompletableFuture.allOf(
        term.names().inodes().delegations().busy().stream()
            .map(this::recallAllOf)
            .toArray(CompletableFuture<?>[]::new));
  }

  /** As {@link #recall}. A holder that has reserved everything also gives that up. */
  public CompletableFuture<Boolean> recallAllOf(int holder) {
    List<Long> noInode = List.of(0L);
    return recall(holder, noInode);
  }

  private void send(NodeCalls calls, int holder) {
    Call call = next.remove(holder);
    if (call == null || call.looked.isEmpty()) {
      return;
    }
    next.put(holder, new Call());
    Recall.Builder message = Recall.newBuilder().setTerm(term.number()).addAllLooked(call.looked);
    var _ =
        TermEventLoop.attempt(
                () -> calls.call(holder, Request.newBuilder().setRecall(message), ATTEMPT))
            // The holder may have sent its journal to a later leader.
            .thenCompose(answer ->
                proposals
                    .barrier()
                    .thenApply(passed -> answer.map(Reply::getSentJournal).orElse(0L)))
            .whenComplete((journal, failure) -> {
              send(calls, holder);
              if (failure != null) {
                call.sent.completeExceptionally(Proposals.cause(failure));
              } else {
                call.sent.complete(
                    term.names().inodes().delegations().isJournalOf(holder, journal));
              }
            });
  }
}
