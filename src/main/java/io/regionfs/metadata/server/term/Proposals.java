package io.regionfs.metadata.server.term;

import io.regionfs.base.model.ChangeTimes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.VersionGate;
import io.regionfs.metadata.server.log.LogFailureException;
import io.regionfs.metadata.server.log.LogFullException;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.proto.Command;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stamps the commands of one leader and passes them to the log in that order. A stamp follows the
 * clock by the rule of {@link ChangeTimes}. A command that creates an inode also gets the inode's
 * number. Counting starts from the last time and number in the replica's state when the term began.
 * The log refuses stamps of an earlier term.
 */
public final class Proposals {
  private static final Logger LOG = LoggerFactory.getLogger(Proposals.class);

  private final ReplicatedLog log;
  private final TermEventLoop term;
  private final Admission admission;
  private final ServiceMetrics metrics;

  private final DeferredOpens deferred = new DeferredOpens();

  private long lastStamp;

  /** The outcome of the last command that the log has taken. */
  private CompletableFuture<Reply> last = CompletableFuture.completedFuture(FixedReplies.DONE);

  private long lastInode;

  /** The time of day minus the clock that never jumps, as far as commands have told of steps. */
  private long clockOffset;

  /**
   * @param term the term in which this replica leads; it has applied all commands of earlier terms
   */
  public Proposals(
      ReplicatedLog log, TermEventLoop term, Admission admission, ServiceMetrics metrics) {
    this.admission = admission;
    this.metrics = metrics;
    this.log = log;
    this.term = term;
    this.clockOffset = timeOfDay() - term.now();
    this.lastInode = term.names().lastInode();
    this.lastStamp = term.names().lastStamp();
  }

  /**
   * Proposes a client's command. The reply is ENOSPC if the log is full or {@link Admission}
   * refuses it, unless
   *
   * <ul>
   *   <li>the command was carried out before: then the reply is the earlier one;
   *   <li>or {@link DeferredOpens} can take it.
   * </ul>
   *
   * <p>Fails with {@link LogFailureException} if the outcome is unknown.
   */
  public CompletableFuture<Reply> propose(Request request, Operation operation) {
    Command.Builder command =
        Command.newBuilder()
            .setClientId(request.getClientId())
            .setSequence(request.getSequence())
            .setAcknowledged(request.getAcknowledged())
            .setRevision(allowed(request.getRevision()))
            .setOperation(operation);
    CompletableFuture<Reply> outcome = propose(command);
    return isTaken(outcome)
        ? outcome
        : outcome.exceptionallyCompose(failure ->
            cause(failure) instanceof LogFullException full ? answered(command, full) : outcome);
  }

  /** Proposes a command of the service itself. Fails also with {@link LogFullException}. */
  public CompletableFuture<Reply> propose(Operation operation) {
    return propose(operation, 0);
  }

  /** The same by the rules of a {@link CommandRevision}, as far as all replicas know them. */
  public CompletableFuture<Reply> propose(Operation operation, int revision) {
    return propose(Command.newBuilder().setOperation(operation).setRevision(allowed(revision)));
  }

  /** Proposes a command of the service itself. A failure is only logged. */
  public void proposeUnanswered(Operation operation) {
    proposeUnanswered(operation, 0);
  }

  /** The same with a revision, as for {@link #propose(Operation, int)}. */
  @SuppressWarnings("FutureReturnValueIgnored") // logged
  public void proposeUnanswered(Operation operation, int revision) {
    propose(operation, revision)
        .exceptionally(failure -> {
          LOG.debug("{} was not carried out", operation.getOperationCase(), failure);
          return FixedReplies.DONE;
        });
  }

  private int allowed(int revision) {
    return Math.min(revision, VersionGate.revision(term.names().clusterVersion()));
  }

  /** Has an open for reading on behalf of a node enter the log before the next command. */
  public void openFirst(int node, long file) {
    deferred.oweAnyway(
        Operation.newBuilder().setOpen(Open.newBuilder().setNode(node).setInode(file)).build());
  }

  private CompletableFuture<Reply> propose(Command.Builder command) {
    try {
      command.setOperation(VersionGate.pass(command.getOperation(), term.names().clusterVersion()));
    } catch (FsException e) {
      Reply gated = FixedReplies.refusal(e.errno(), String.valueOf(e.getMessage()));
      return CompletableFuture.completedFuture(gated);
    }
    String refusal = admission.refusal(CommandDescription.of(command.getOperation()));
    return refusal.isEmpty()
        ? sendAfterDeferred(command)
        : CompletableFuture.failedFuture(new LogFullException(refusal));
  }

  private CompletableFuture<Reply> sendAfterDeferred(Command.Builder command) {
    List<Open> opens = deferred.ifFewOpens();
    if (!opens.isEmpty() && command.getRevision() >= CommandRevision.CARRIES_OPENS) {
      CompletableFuture<Reply> outcome = send(command.clone().addAllOpens(opens));
      if (isTaken(outcome)) {
        deferred.clear();
      }
      return outcome;
    }
    CompletableFuture<Reply> refused = sendDeferred();
    return refused == null ? send(command) : refused;
  }

  /** Returns the outcome of the first operation that the log refuses; null if it takes all. */
  private @Nullable CompletableFuture<Reply> sendDeferred() {
    for (Iterator<Operation> due = deferred.all(); due.hasNext(); due.remove()) {
      CompletableFuture<Reply> outcome = send(Command.newBuilder().setOperation(due.next()));
      if (!isTaken(outcome)) {
        return outcome;
      }
    }
    return null;
  }

  private static boolean isTaken(CompletableFuture<Reply> outcome) {
    return !outcome.isCompletedExceptionally();
  }

  private CompletableFuture<Reply> send(Command.Builder command) {
    long now = timeOfDay();
    lastStamp = ChangeTimes.after(lastStamp, now);
    command.setStamp(ProtoConversions.time(lastStamp));
    if (command.getOperation().hasCreate()) {
      lastInode++;
      command.setNewInode(lastInode);
    }
    long step = now - term.now() - clockOffset;
    if (command.getRevision() >= CommandRevision.FOLLOWS_CLOCK
        && Math.abs(step) > ChangeTimes.MAX_SKEW_NANOS) {
      command.setClockStep(step);
    }
    Commit outcome = new Commit();
    CompletableFuture<Reply> logged = log.propose(command.build(), term.number());
    var _ =
        logged.isDone() ? logged.whenComplete(outcome) : logged.whenCompleteAsync(outcome, term);
    last = isTaken(outcome) ? outcome : last;
    if (command.getClockStep() != 0 && isTaken(outcome)) {
      LOG.warn(
          "The clock of this host was set {} by {} s",
          step < 0 ? "back" : "forward",
          Duration.ofNanos(step).abs().toSeconds());
      clockOffset += step;
    }
    return outcome;
  }

  /** The outcome of a proposal, which completes in an event of the term. */
  private final class Commit extends CompletableFuture<Reply>
      implements BiConsumer<Reply, @Nullable Throwable> {
    private final long start = term.now();

    @Override
    public void accept(Reply reply, @Nullable Throwable failure) {
      metrics.committed(start);
      if (failure == null) {
        complete(reply);
      } else {
        completeExceptionally(logFailure(failure));
      }
    }
  }

  private long timeOfDay() {
    return ProtoConversions.nanos(ProtoConversions.time(term.timeOfDay()));
  }

  /**
   * The reply when the log has no room: the earlier reply if the command is a repetition, a reply
   * without the log if the command can be deferred, or else ENOSPC.
   */
  private CompletableFuture<Reply> answered(Command.Builder command, LogFullException full) {
    Reply refusal = FixedReplies.refusal(Errno.ENOSPC, "no change is taken: " + full.getMessage());
    return barrier()
        .thenCompose(passed -> {
          Reply answer = term.names().answered(command.getClientId(), command.getSequence());
          return answer != null
              ? CompletableFuture.completedFuture(answer)
              : deferOr(refusal, command);
        });
  }

  private CompletableFuture<Reply> deferOr(Reply refusal, Command.Builder command) {
    if (command.getOperation().hasOpen()
        && DeferredOpens.covers(command.getOperation())
        && !last.isDone()) {
      // The command in progress may remove the file, so only the log can put the two in order.
      CompletableFuture<Reply> outcome = sendAfterDeferred(command);
      if (isTaken(outcome)) {
        return outcome;
      }
    }
    Reply reply = deferred(command.getOperation());
    return CompletableFuture.completedFuture(reply == null ? refusal : reply);
  }

  private @Nullable Reply deferred(Operation operation) {
    long opened = operation.getOpen().getInode();
    if (!DeferredOpens.covers(operation)
        || term.names().inodes().delegations().isDelegated(opened)) {
      return null;
    }
    Reply reply = FixedReplies.NOTHING_REMOVED;
    if (operation.hasOpen()) {
      Query attributes = Query.newBuilder().setAttributesOf(operation.getOpen().getInode()).build();
      reply = term.names().query(attributes);
    }
    return reply.getErrno() != 0 || deferred.owe(operation) ? reply : null;
  }

  /** Waits for the log's barrier. Fails with {@link LogFailureException} or {@link NotLeading}. */
  public CompletableFuture<Void> barrier() {
    return term.onLoop(log.barrier())
        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(logFailure(failure)));
  }

  private static RuntimeException logFailure(Throwable failure) {
    Throwable cause = cause(failure);
    return cause instanceof NotLeading || cause instanceof LogFullException
        ? (RuntimeException) cause
        : new LogFailureException(cause);
  }

  public static Throwable cause(Throwable failure) {
    @Nullable Throwable cause = failure.getCause();
    return failure instanceof CompletionException && cause != null ? cause : failure;
  }
}
