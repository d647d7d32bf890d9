package io.regionfs.metaserver.locks;

import io.regionfs.metaserver.locks.LockQueue.Ask;
import io.regionfs.metaserver.locks.LockQueue.Kind;
import io.regionfs.metaserver.state.commands.FixedReplies;
import io.regionfs.metaserver.state.commands.LegacyLockCommands;
import io.regionfs.metaserver.state.records.LockMarks;
import io.regionfs.metaserver.state.records.LockOwner;
import io.regionfs.metaserver.term.Term;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumption;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Only for nodes up to 0.4.0, whose locks are commands ({@link LegacyLockCommands}). Logged locks
 * stand against the requests of newer nodes. An older node's request first takes its turn in {@link
 * LeaderLocks}, and counts as a lock there until the log has it. Such nodes get no lock rights.
 */
public final class LegacyLockRequests {
  /** A node repeats a waiting request at least every 4 s. */
  private static final Duration ABANDONED = Duration.ofSeconds(10);

  private final Term term;
  private final LeaderLocks locks;
  private final LockClaims nodes;

  /** The requests that wait outside the log, by their message. */
  private final Map<FileLock, Waiting> waiting = new LinkedHashMap<>();

  /** The files in which the next command may free a lock. */
  private final Set<LockQueue> watched = new LinkedHashSet<>();

  private record Waiting(Ask ask, Environment.Timer end) {}

  LegacyLockRequests(Term term, LeaderLocks locks, LockClaims nodes) {
    this.term = term;
    this.locks = locks;
    this.nodes = nodes;
  }

  /** The logged locks and requests of a file. */
  List<FileLock> locksIn(LockQueue queue) {
    List<FileLock> found = term.names().locks().of(queue.file);
    if (!found.isEmpty()) {
      watched.add(queue);
    }
    return found;
  }

  List<LockOwner> awaitedBy(LockOwner owner) {
    return term.names().locks().awaitedBy(owner);
  }

  /** Passes a request for a lock on to the log, with the leader's verdict. */
  public CompletableFuture<Reply> propose(
      Operation operation, Function<Operation, CompletableFuture<Reply>> log) {
    if (waiting.isEmpty() && term.names().inodes().lockMarks().isEmpty()) {
      return log.apply(operation);
    }
    FileLock lock = operation.getLock();
    Ask ask = take(lock);
    if (term.names().locks().has(lock)) {
      ask.outcome = FixedReplies.DONE;
    }
    locks.settle(ask.queue);
    if (ask.isWaiting()) {
      keep(lock, ask);
      return log.apply(operation.toBuilder().setLock(lock.toBuilder().setBlocked(true)).build());
    }
    CompletableFuture<Void> decided =
        ask.outcome == null ? ask.decided : CompletableFuture.completedFuture(null);
    return decided
        .thenComposeAsync(over -> proposeDecided(lock, ask, log), term)
        .whenComplete((reply, failure) -> end(ask));
  }

  private CompletableFuture<Reply> proposeDecided(
      FileLock lock, Ask ask, Function<Operation, CompletableFuture<Reply>> log) {
    if (ask.isRefused() && ask.kind == Kind.WAIT) {
      return CompletableFuture.completedFuture(Objects.requireNonNull(ask.outcome));
    }
    FileLock.Builder judged = lock.toBuilder().setBlocked(ask.isRefused());
    LockMarks marks = term.names().inodes().lockMarks();
    // Otherwise a node has marked the file since, and the state machine sends the command back.
    if (marks.of(lock.getInode()).stream()
            .noneMatch(mark -> locks.isUnclaimed(mark.getInode(), mark.getNode()))
        && ask.queue.conflicting(lock, 1).isEmpty()) {
      judged.setMarks(marks.fingerprint(lock.getInode()));
    }
    return log.apply(Operation.newBuilder().setLock(judged).build());
  }

  private Ask take(FileLock lock) {
    Waiting known = waiting.remove(lock);
    if (known == null) {
      return add(lock);
    }
    known.end.cancel();
    return known.ask;
  }

  private Ask add(FileLock lock) {
    Ask ask =
        locks.add(
            locks.queue(lock.getInode()),
            lock,
            lock.getRequest() == 0 ? Kind.TRY : Kind.WAIT,
            null);
    var unused =
        ask.decided.thenRun(
            () -> {
              if (ask.answered) {
                wake(lock);
              }
            });
    return ask;
  }

  private void keep(FileLock lock, Ask ask) {
    ask.answered = true;
    waiting.put(lock, new Waiting(ask, term.schedule(ABANDONED, () -> end(take(lock)))));
  }

  private void end(Ask ask) {
    locks.remove(ask);
    term.execute(() -> locks.settle(ask.queue));
  }

  /** Has the node repeat its request. */
  private void wake(FileLock request) {
    nodes.tell(request.getNode(), Recall.newBuilder().addGranted(request));
  }

  /**
   * @param granted the requests that the command has granted in the log
   */
  void applied(Operation operation, Reply reply, List<FileLock> granted) {
    granted.forEach(this::wake);
    if (operation.hasCancelLock() || operation.hasExpireNode() || reply.hasJoined()) {
      for (FileLock lock : List.copyOf(waiting.keySet())) {
        if (lock.equals(operation.getCancelLock())
            || lock.getNode() == operation.getExpireNode().getNode()
            || (lock.getNode() == reply.getJoined().getNode()
                && !operation.getAddNode().hasResumption())) {
          end(take(lock));
        }
      }
    }
    // An upgraded node has taken its locks out of the log, and with them those that waited there.
    for (FileLock placed : reply.getJoined().getResumed().getWaitsList()) {
      FileLock lock = placed.toBuilder().clearPlace().build();
      if (lock.getNode() != reply.getJoined().getNode() && !waiting.containsKey(lock)) {
        keep(lock, add(placed));
      }
    }
    watched.forEach(queue -> term.execute(() -> locks.settle(queue)));
    watched.clear();
  }

  /** Hands the places that a node's earlier process had outside the log to its upgraded one. */
  public Reply withPlaces(AddNode join, Reply reply) {
    Resumption kept = join.getResumption();
    Reply.Builder placed = reply.toBuilder();
    for (FileLock lock : List.copyOf(waiting.keySet())) {
      if (lock.getNode() == reply.getJoined().getNode() && lock.getInode() <= kept.getLast()) {
        Ask ask = take(lock);
        end(ask);
        if (kept.getClaimsLocks()
            && kept.getWaitsList().contains(lock.toBuilder().clearRequest().clearPid().build())) {
          placed
              .getJoinedBuilder()
              .getResumedBuilder()
              .addWaits(lock.toBuilder().setPlace(ask.place));
        }
      }
    }
    return placed.build();
  }
}
