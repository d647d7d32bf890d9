package io.regionfs.metadata.server;

import static io.regionfs.metadata.server.term.TermEventLoop.NOW;
import static java.util.concurrent.CompletableFuture.completedFuture;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.delegations.AcquisitionPolicy;
import io.regionfs.metadata.server.leases.UnloggedOpens;
import io.regionfs.metadata.server.members.ReplacedProcesses;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.state.LmdbLockFiles;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.QuotaEntrants;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Takes clients' commands from their arrival to their reply, for one term. {@link #take} lists the
 * steps. A step returns what the command has to wait for. Most commands wait only for the log, and
 * so run in one event before it and one after it.
 *
 * <p>A step decides a command by yielding a {@link Reply}. A command that is decided early skips
 * the further steps up to the log.
 */
final class CommandPipeline {
  private static final Step[] STEPS = Step.values();

  private final LeaderState leader;
  private final Namespace names;
  private final NameRaces races;
  private final Map<CommandId, Call> inProgress = new HashMap<>();

  private record CommandId(long client, long sequence) {}

  private enum Step {
    PREPARE,
    CHECK,
    JOURNALS,
    MEASURE,
    RACE,
    FENCE,
    COMMIT,
    RELEASE,
    RECALL,
    HOLD,
    REPLY
  }

  CommandPipeline(LeaderState leader) {
    this.leader = leader;
    this.names = leader.term.names();
    this.races = new NameRaces(names);
  }

  private CompletableFuture<?> take(Step step, Call call) {
    return switch (step) {
      case PREPARE -> addLeadersChoices(call);
      case CHECK -> checkCaller(call);
      case JOURNALS -> recallJournalsIfLimitsChange(call);
      case MEASURE -> measureFilesThatEnterQuotas(call);
      case RACE -> takeTurnForName(call);
      case FENCE -> recallEndangeredFiles(call);
      case COMMIT -> commit(call);
      case RELEASE -> releaseAndRepeatIfDelegated(call);
      case RECALL -> recallAllowancesAndTrees(call);
      case HOLD -> holdUntilCachesHaveDropped(call);
      case REPLY -> replyWithLease(call);
    };
  }

  /** A command in progress. */
  private final class Call implements BiConsumer<@Nullable Object, @Nullable Throwable> {
    final Request request;
    final CommandId id;
    final CompletableFuture<Reply> answer = new CompletableFuture<>();
    CommandDescription command;
    @Nullable Step next = Step.PREPARE;
    Reply reply = FixedReplies.DONE;

    /** Whether a barrier has shown that this replica still leads. */
    boolean current;

    /** What other commands may wait for, until {@link #release}. */
    @Nullable ChangedName turn;

    UnloggedOpens.@Nullable Fence fence;

    /** Completes when its change may be seen. Null unless this term has applied the command. */
    @Nullable CompletableFuture<Void> visible;

    Call(Request request, CommandDescription command) {
      this.request = request;
      this.id = new CommandId(request.getClientId(), request.getSequence());
      this.command = command;
    }

    /** Takes the outcome of the last step, and then further steps until one has to wait. */
    @Override
    @SuppressWarnings({
      "EnumOrdinal", // the order is what Step is for
      "ReferenceEquality" // NOW is a mark
    })
    public void accept(@Nullable Object outcome, @Nullable Throwable failure) {
      if (failure != null) {
        release();
        inProgress.remove(id, this);
        answer.completeExceptionally(Proposals.cause(failure));
        return;
      }
      if (outcome instanceof Reply decided) {
        reply = decided;
        next = next != null && next.compareTo(Step.RELEASE) < 0 ? Step.RELEASE : next;
      }
      try {
        for (Step step = next; step != null; step = next) {
          next = step == Step.REPLY ? null : STEPS[step.ordinal() + 1];
          CompletableFuture<?> awaited = take(step, this);
          if (awaited != NOW) {
            var _ = awaited.whenComplete(this);
            return;
          }
        }
      } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
        accept(null, e);
      }
    }

    <T> CompletableFuture<T> repeatFrom(Step step, CompletableFuture<T> awaited) {
      next = step;
      return awaited;
    }

    /** A deposed leader's state may be old, so the step is repeated after a barrier. */
    CompletableFuture<?> refuse(Step step, Reply refusal) {
      if (current) {
        return completedFuture(refusal);
      }
      current = true;
      return repeatFrom(step, leader.proposals.barrier());
    }

    /** A command that was carried out before gets its first reply, whatever has changed since. */
    @Nullable Reply earlierReply() {
      return names.answered(id.client, id.sequence);
    }

    CompletableFuture<Reply> earlierReplyOr(Reply otherwise) {
      return completedFuture(Objects.requireNonNullElse(earlierReply(), otherwise));
    }

    void release() {
      if (fence != null) {
        fence.lift();
        fence = null;
      }
      if (turn != null) {
        races.endTurn(turn);
        turn = null;
      }
    }
  }

  /** A copy of a command in progress shares its reply. Fails as {@link Proposals} does. */
  CompletableFuture<Reply> run(Request request, CommandDescription command) {
    if (request.getForgottenCount() > 0 && leader.clients.isLatest(request)) {
      leader.caches.onDropped(request, command);
    }
    Call call = new Call(request, command);
    Call first = inProgress.putIfAbsent(call.id, call);
    if (first == null) {
      call.accept(null, null);
      return call.answer;
    }
    if (request.getFirstAttempt() || !first.request.getFirstAttempt()) {
      return first.answer;
    }
    return first.answer.thenCompose( // only a first attempt may lose a race without the log
        reply ->
            first.visible == null && NameRaces.isLoss(reply)
                ? run(request, command)
                : first.answer);
  }

  /** Called for each command that the log applies, also for those of the leader itself. */
  void onApplied(Command applied, Reply reply, ChangedInodes changedInodes) {
    Call call = inProgress.get(new CommandId(applied.getClientId(), applied.getSequence()));
    Request sender = call == null ? Request.getDefaultInstance() : call.request;
    var visible =
        leader.caches.changed(
            sender, CommandDescription.of(applied.getOperation()), reply, changedInodes);
    if (call != null) {
      call.visible = visible;
    }
  }

  boolean isBeingOpened(long inode) {
    return inProgress.values().stream()
        .anyMatch(call -> call.command.operation().getOpen().getInode() == inode);
  }

  /** Whether the command was not applied, because nodes hold inodes that it needs. */
  static boolean waitsForReturn(Reply reply) {
    return reply.getErrno() != 0 && reply.getDelegatedCount() > 0;
  }

  // ---- before the log

  private CompletableFuture<?> addLeadersChoices(Call call) {
    call.command = leader.acquisitions.judged(call.command);
    return switch (call.command.operation().getOperationCase()) {
      case ACQUIRE_INODES -> chooseInodes(call);
      case END_EXPORT -> leader.exports.recallNamesOf(call.command.subject());
      default -> NOW;
    };
  }

  private CompletableFuture<?> chooseInodes(Call call) {
    AcquireInodes sent = call.command.operation().getAcquireInodes();
    AcquireInodes asked =
        sent.toBuilder().setTakesVital(sent.getTakesVital() || leader.members.hasOnlyOne()).build();
    int node = asked.getHolder().getNode();
    List<Long> inodes =
        call.earlierReply() != null || leader.admission.isShort()
            ? List.of()
            : leader.acquisitions.choose(asked, id -> leader.caches.isCachedByOthers(id, node));
    if (inodes.isEmpty()) {
      return call.earlierReplyOr(leader.acquisitions.refusal(asked));
    }
    if (inodes.stream().anyMatch(leader.evictions::needs)) {
      return completedFuture(AcquisitionPolicy.briefRefusal());
    }
    AcquireInodes.Builder chosen = asked.toBuilder().clearInodes().addAllInodes(inodes);
    call.command = CommandDescription.of(Operation.newBuilder().setAcquireInodes(chosen).build());
    return NOW;
  }

  private CompletableFuture<?> checkCaller(Call call) {
    Reply refusal = leader.members.refusalOfDrained(call.request, call.command.operation());
    if (refusal == null && call.request.hasCaller()) {
      refusal = names.refusal(call.request.getCaller(), call.command);
    }
    if (refusal == null) {
      refusal = LmdbLockFiles.refusal(names.inodes(), call.command.operation());
    }
    if (refusal == null || call.earlierReply() != null) {
      return NOW;
    }
    return waitsForReturn(refusal) ? completedFuture(refusal) : call.refuse(Step.CHECK, refusal);
  }

  /** Holders may have made files and hard links that decide whether a tree can get other limits. */
  private CompletableFuture<?> recallJournalsIfLimitsChange(Call call) {
    return names.quotaHolders().changesLimits(call.command) ? leader.journals.recallAll() : NOW;
  }

  private CompletableFuture<?> measureFilesThatEnterQuotas(Call call) {
    QuotaEntrants entrants = names.quotaHolders().entrants(call.command);
    Operation operation = call.command.operation();
    // A repeated step drops the figures of the last time.
    boolean needless = entrants.isEmpty() && operation.getMeasuredCount() == 0;
    if (needless || call.request.getRevision() < CommandRevision.MEASURES_MOVED_FILES) {
      return NOW;
    }
    return leader
        .allowances
        .measure(operation, entrants)
        .thenAccept(measured -> call.command = CommandDescription.of(measured));
  }

  private CompletableFuture<?> takeTurnForName(Call call) {
    if (!call.command.is(Trait.RACES) || !call.request.getFirstAttempt()) {
      return NOW;
    }
    ChangedName name = call.command.names().get(0);
    CompletableFuture<Void> rival = races.turnFor(name);
    if (rival != null) {
      return call.repeatFrom(Step.RACE, rival);
    }
    Reply lost = races.refusal(call.command, name);
    if (lost != null && call.earlierReply() == null) {
      return call.refuse(Step.RACE, lost);
    }
    races.beginTurn(name);
    call.turn = name;
    return NOW;
  }

  private CompletableFuture<?> recallEndangeredFiles(Call call) {
    if (!call.command.is(Trait.ENDANGERS)) {
      return NOW;
    }
    call.fence = leader.caches.opens().raiseFence(call.request, call.command);
    return call.fence.recall();
  }

  private CompletableFuture<Reply> commit(Call call) {
    Reply refusal = call.fence == null ? null : call.fence.logOpensOfSilentNodes();
    if (refusal != null) {
      return completedFuture(refusal);
    }
    return propose(call, leader.evictions.withReserves(call.command.operation()));
  }

  /** A command may have waited here for longer than its process has lived. */
  private CompletableFuture<Reply> propose(Call call, Operation operation) {
    Reply replaced = ReplacedProcesses.refusal(names, call.request);
    return replaced == null
        ? leader.proposals.propose(call.request, operation)
        : call.earlierReplyOr(replaced);
  }

  // ---- after the log

  private CompletableFuture<?> releaseAndRepeatIfDelegated(Call call) {
    call.release();
    if (!waitsForReturn(call.reply)) {
      return NOW;
    }
    call.current = false;
    return leader.delegations.afterReturn(
        call.request.getNode(),
        call.reply.getDelegatedList(),
        () -> call.repeatFrom(Step.CHECK, completedFuture(null)));
  }

  /**
   * Holds back EDQUOT until nodes have returned their unused allowances, and files were evicted;
   * the client then asks again. Holds back a change of limits or of eviction until no node works
   * under the earlier ones.
   */
  private CompletableFuture<?> recallAllowancesAndTrees(Call call) {
    Operation operation = call.command.operation();
    leader.delegations.onDecided(call.request, call.reply);
    if (operation.hasDelegated()) {
      call.reply =
          call.reply.toBuilder().setClock(ProtoConversions.time(leader.term.timeOfDay())).build();
      return NOW;
    }
    if (call.reply.getErrno() == Errno.EDQUOT.code()) {
      return leader
          .makeRoomFor(operation)
          .thenApply(made -> call.reply.toBuilder().setMadeRoom(made).build());
    }
    if (call.reply.getErrno() != 0) {
      return NOW;
    }
    leader.acquisitions.onDone(call.request.getOperation(), call.reply);
    var returned = leader.delegations.recallTrees(names.held().underOtherRulesAfter(call.command));
    return names.quotaHolders().changesLimits(call.command)
        ? returned.thenCompose(over -> leader.allowances.makeRoomFor(operation))
        : returned;
  }

  private CompletableFuture<?> holdUntilCachesHaveDropped(Call call) {
    if (call.command.is(Trait.SHOWS_NOTHING)) {
      return NOW;
    }
    return call.visible != null ? call.visible : leader.caches.shownBy(call.command, call.reply);
  }

  private CompletableFuture<?> replyWithLease(Call call) {
    // A node that hears that its file stays at home tries to settle it. Only the last writer can.
    long closed = call.command.operation().getClose().getInode();
    Reply reply =
        call.reply.getRemoval().getAtHome() && names.unsettled(closed, 1).isEmpty()
            ? FixedReplies.NOTHING_REMOVED
            : leader.caches.withLeaseOnFile(call.request, call.command, call.reply);
    inProgress.remove(call.id);
    call.answer.complete(leader.evictions.marked(call.request.getNode(), call.command, reply));
    return NOW;
  }
}
