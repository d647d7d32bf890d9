package io.regionfs.metadata.server.delegations;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Asks nodes to return delegated inodes that somebody else needs, and lets calls wait for that. An
 * inode is returned by a command of its node, after all commands that the node applied to it.
 *
 * <p>If inodes stay with a node that has ended, the calls fail with EIO: some names in them may be
 * known to that node only. If the log has no room for the return, they fail with ENOSPC.
 *
 * <pre>
 * An inode that somebody waits for, after each pause and each command of its holder:
 *   asking           → asking            its holder lives: it is asked again
 *   asking           → awaiting a backup its holder has ended, and a backup has its journal
 *   either           → (free)            it is not delegated any more: the calls go on
 *   either           → (away)            its holder has ended, and no backup has sent it in time
 * </pre>
 */
public final class DelegationRecalls {
  /** Stands for the asker if the service needs the inodes itself, and only for a moment. */
  private static final int SERVICE = -1;

  private static final Duration PAUSE = Duration.ofMillis(100);

  /** How long calls wait for a backup to send the journal of a node that has ended. */
  private static final Duration BACKUP = Duration.ofSeconds(15);

  /** Has a holder asked for inodes. */
  public interface Recall {
    void send(int holder, List<Long> inodes, boolean forOthers);
  }

  private final TermEventLoop term;
  private final Recall recall;
  private final Consumer<List<Long>> shared;

  /** One for each inode that somebody waits for. */
  private final Map<Long, Awaited> awaited = new LinkedHashMap<>();

  /** The nodes that are returning everything. */
  private final Set<Integer> returningAll = new HashSet<>();

  private static final class Awaited {
    /** The first is waited for. The recall names the others too. */
    final List<Long> inodes;

    /** Whether another node than the holder waits. */
    boolean byOthers;

    long pausesForBackup = BACKUP.dividedBy(PAUSE);

    /** Completes with the refusal for those who wait now; empty when the inode is free. */
    CompletableFuture<Optional<Reply>> outcome = new CompletableFuture<>();

    Awaited(List<Long> inodes) {
      this.inodes = inodes;
    }

    long inode() {
      return inodes.get(0);
    }
  }

  /**
   * @param shared is told of inodes that were returned because another node needed them
   */
  public DelegationRecalls(TermEventLoop term, Recall recall, Consumer<List<Long>> shared) {
    this.term = term;
    this.recall = recall;
    this.shared = shared;
  }

  /**
   * Calls the supplier when none of these inodes is delegated any more, in an event of its own.
   *
   * @param asker the node that needs them; 0: another client
   */
  public CompletableFuture<Reply> afterReturn(
      int asker, List<Long> inodes, Supplier<CompletableFuture<Reply>> next) {
    Awaited known = awaited.get(inodes.get(0));
    Awaited one = known != null ? known : new Awaited(inodes);
    one.byOthers |= asker != SERVICE && holderOf(one.inode()) != asker;
    if (known == null) {
      awaited.put(one.inode(), one);
      ask(one);
    }
    return one.outcome.thenComposeAsync(
        refusal -> {
          if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
          }
          List<Long> left = inodes.stream().filter(id -> holderOf(id) != 0).toList();
          return left.isEmpty() ? next.get() : afterReturn(asker, left, next);
        },
        term);
  }

  /**
   * Completes when each of these inodes is returned or its holder is away. A return may report
   * further inodes below them, which are recalled too. Each round begins deeper, so this ends
   * although nodes get new delegations meanwhile.
   */
  public CompletableFuture<Void> recallTrees(List<Long> inodes) {
    if (inodes.isEmpty()) {
      return TermEventLoop.NOW;
    }
    return recall(inodes).thenCompose(over -> recallTrees(term.names().held().below(inodes)));
  }

  /** Completes when each of these inodes is returned, or its holder cannot return it. */
  public CompletableFuture<Void> recall(List<Long> inodes) {
    CompletableFuture<Reply> done = CompletableFuture.completedFuture(FixedReplies.DONE);
    return CompletableFuture.allOf(
        inodes.stream().collect(Collectors.groupingBy(this::holderOf)).values().stream()
            .map(held -> afterReturn(SERVICE, held, () -> done))
            .toArray(CompletableFuture<?>[]::new));
  }

  private int holderOf(long inode) {
    return term.names().inodes().holderOf(inode);
  }

  /** Asks all living nodes for all their inodes, unless they are being asked. */
  @SuppressWarnings("FutureReturnValueIgnored") // after a failure, the next call asks again
  public void recallAll() {
    int[] holders =
        term.names()
            .inodes()
            .delegations()
            .nodes()
            .filter(term.names().nodes()::isLiving)
            .toArray();
    for (int holder : holders) {
      if (returningAll.add(holder)) {
        recall(term.names().held().of(holder))
            .whenComplete((reply, failure) -> returningAll.remove(holder));
      }
    }
  }

  private void ask(Awaited one) {
    if (awaited.get(one.inode()) != one) {
      return;
    }
    int holder = holderOf(one.inode());
    if (holder == 0) {
      end(one, Optional.empty());
      return;
    }
    if (term.names().nodes().isLiving(holder)) {
      recall.send(holder, one.inodes, one.byOthers);
    } else if (one.pausesForBackup-- <= 0 || !term.names().awaitsJournalOf(holder)) {
      end(one, Optional.of(away(one.inode(), holder)));
      return;
    }
    term.schedule(PAUSE, () -> ask(one));
  }

  private Reply away(long inode, int holder) {
    String host = term.names().nodes().nameOf(holder);
    String detail =
        "inode "
            + inode
            + " is delegated to "
            + host
            + ", which is away and has not said what it changed there: 'regionfs status' lists the"
            + " paths, and says when they are released";
    return FixedReplies.refusal(Errno.EIO, detail).toBuilder().setAbsentHolder(host).build();
  }

  private void end(Awaited one, Optional<Reply> refusal) {
    awaited.remove(one.inode());
    one.outcome.complete(refusal);
  }

  /** Called when a command was applied. */
  public void applied(Operation operation) {
    boolean returns = operation.hasDelegated() || operation.hasReturnLockRight();
    boolean mayFree = returns || operation.hasExpireNode() || operation.hasAddNode();
    if (mayFree && !awaited.isEmpty()) {
      for (Awaited one : heldBy(0)) {
        if (one.byOthers && returns) {
          shared.accept(List.of(one.inode()));
        }
        end(one, Optional.empty());
      }
    }
  }

  /**
   * Fails the calls that wait for a holder whose return the log has no room for. It is still asked.
   */
  public void onDecided(Request request, Reply reply) {
    Operation sent = request.getOperation();
    // A holder that waits for inode numbers sends no return either.
    boolean ofHolder = sent.hasDelegated() || sent.hasReserveInodes() || sent.hasReturnLockRight();
    if (!ofHolder || reply.getErrno() != Errno.ENOSPC.code()) {
      return;
    }
    int node = sent.hasDelegated() ? sent.getDelegated().getNode() : request.getNode();
    for (Awaited one : heldBy(node)) {
      one.outcome.complete(Optional.of(reply));
      one.outcome = new CompletableFuture<>();
    }
  }

  private List<Awaited> heldBy(int node) {
    return awaited.values().stream().filter(one -> holderOf(one.inode()) == node).toList();
  }

  public void checkInvariants() {
    awaited.forEach((inode, one) -> {
      assert !one.outcome.isDone() : "calls for inode " + inode + " would get an old outcome";
    });
  }
}
