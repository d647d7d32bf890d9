package io.regionfs.metadata.server.locks;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.LockProtocol;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.locks.LockQueue.Ask;
import io.regionfs.metadata.server.locks.LockQueue.Holder;
import io.regionfs.metadata.server.locks.LockQueue.Kind;
import io.regionfs.metadata.server.term.Admission;
import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockAnswer;
import io.regionfs.proto.LockClaim;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockReply;
import io.regionfs.proto.LockReport;
import io.regionfs.proto.LockReports;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Grants the locks of flock(2) and fcntl(2), in memory and for one term. Nodes report all that they
 * hold and ask for in a file. The log has only marks ({@link MarkCommands}).
 *
 * <ul>
 *   <li>Only a node with a mark on the file gets a lock.
 *   <li>Nothing is decided in a file while one of its marks is unclaimed.
 *   <li>A request waits behind conflicting earlier ones. One that may not wait is refused then.
 * </ul>
 *
 * <pre>
 * A node's mark on a file:
 *   (none)    → claimed    the node asks for a lock
 *   any       → unclaimed  a new term; a new process of the node; a mark from its journal
 *   claimed   → unclaimed  the node is alone with the file, and grants its locks
 *   unclaimed → claimed    a report of this term and membership, which is not older than the mark
 *   claimed   → (none)     the node has had nothing there for a second
 *   any       → (none)     its membership has ended
 * </pre>
 */
public final class LeaderLocks {
  private static final Duration IDLE = Duration.ofSeconds(1);

  /** The term stands above these bits of a place, so requests of earlier terms come first. */
  private static final int PLACE_BITS = 40;

  private static final Reply TAKEN =
      FixedReplies.refusal(Errno.EAGAIN, "another's lock stands against it");
  private static final Reply DEADLOCK =
      FixedReplies.refusal(Errno.EDEADLK, "the owner of the lock waits for a lock of this owner");
  private static final Reply NO_MEMBER =
      FixedReplies.refusal(Errno.ESTALE, "the host's membership has ended");

  private final TermEventLoop term;
  private final Proposals proposals;
  private final MarkCommands marks;
  private final Admission admission;
  private final LockClaims claims;
  private final LockAnswers answers;
  private final LockWaits waits = new LockWaits();
  private final Alarm idleAlarm;
  private final Alarm unusedAlarm;
  private final Alarm deadlockAlarm;
  private final Map<Long, LockQueue> queues = new LinkedHashMap<>();

  /** By node: the latest report that was forgotten. An earlier one may still arrive. */
  private final Map<Integer, Long> forgotten = new HashMap<>();

  private long lastPlace;
  private int size;

  public LeaderLocks(
      TermEventLoop term,
      Proposals proposals,
      DelegationRecalls delegations,
      Admission admission,
      @Nullable NodeCalls nodes) {
    this.term = term;
    this.proposals = proposals;
    this.marks = new MarkCommands(term, proposals, delegations);
    this.admission = admission;
    this.lastPlace = term.number() << PLACE_BITS;
    this.idleAlarm = new Alarm(term, this::endIdleMarks);
    this.unusedAlarm = new Alarm(term, this::claimUnused);
    this.deadlockAlarm = new Alarm(term, this::endDeadlocks);
    this.claims = new LockClaims(term, nodes, this);
    this.answers = new LockAnswers(term, proposals, claims, this::mayBeAlone);
    marks.all().forEach(claims::require);
    unusedAlarm.setWithin(LockProtocol.UNUSED);
  }

  /** The ranges and requests, without those of nodes that are alone with their file. */
  public int count() {
    int count = 0;
    for (LockQueue queue : queues.values()) {
      if (queue.holders.values().stream().noneMatch(holder -> holder.alone)) {
        count += queue.size() - (int) queue.asks.stream().filter(Ask::isRefused).count();
      }
    }
    return count;
  }

  // ---- reports

  /** Answers a node's call, which reports one file. */
  public CompletableFuture<Reply> onCall(int node, LockReports call) {
    if (call.getFilesCount() != 1 || !isValid(node, call.getFiles(0))) {
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(Errno.EINVAL, "not the locks of this host in one file"));
    }
    LockReport report = call.getFiles(0);
    Holder holder = isCurrent(node, call) ? onReport(node, call.getMembership(), report) : null;
    if (holder != null) {
      return answers.answer(queue(report.getInode()), holder, call).thenApply(LeaderLocks::reply);
    }
    LockAnswer again =
        LockAnswer.newBuilder()
            .setAgain(true)
            .setTerm(term.number())
            .setNumber(outdatedUpTo(report.getInode(), node))
            .build();
    return proposals
        .barrier()
        .thenApply(passed -> isMember(node, call.getMembership()) ? reply(again) : NO_MEMBER);
  }

  private static Reply reply(LockAnswer answer) {
    return Reply.newBuilder().setLockAnswer(answer).build();
  }

  /** Returns whether the node's answer counts. */
  boolean onClaim(int node, LockReports claim) {
    if (!isCurrent(node, claim)
        || !claim.getFilesList().stream().allMatch(file -> isValid(node, file))) {
      return false;
    }
    claim.getFilesList().forEach(report -> onReport(node, claim.getMembership(), report));
    return true;
  }

  private static boolean isValid(int node, LockReport report) {
    for (List<FileLock> locks : List.of(report.getHeldList(), report.getRequestsList())) {
      for (FileLock lock : locks) {
        if (lock.getNode() != node
            || lock.getFirst() < Lock.BEFORE_FIRST_BYTE
            || lock.getFirst() > lock.getLast()) {
          return false;
        }
      }
    }
    return true;
  }

  private boolean isCurrent(int node, LockReports reports) {
    return reports.getTerm() == term.number() && isMember(node, reports.getMembership());
  }

  private boolean isMember(int node, long membership) {
    Nodes.Member member = term.names().nodes().find(node);
    return member != null
        && member.isLiving()
        && LockProtocol.membership(member.identity()) == membership;
  }

  /** A report with a higher number claims the node's mark. */
  long outdatedUpTo(long file, int node) {
    return Math.max(marks.number(file, node), forgotten.getOrDefault(node, 0L));
  }

  /** Null if a later report may have been forgotten. */
  private @Nullable Holder onReport(int node, long membership, LockReport report) {
    LockQueue queue = queue(report.getInode());
    if (!queue.holders.containsKey(node)
        && report.getNumber() <= forgotten.getOrDefault(node, 0L)) {
      return null;
    }
    Holder holder = queue.holders.computeIfAbsent(node, key -> new Holder(node, membership));
    if (report.getNumber() > holder.number) {
      holder.number = report.getNumber();
      holder.reportedAt = term.now();
      replace(queue, holder, report);
      settle(queue);
    }
    return holder;
  }

  private void replace(LockQueue queue, Holder holder, LockReport report) {
    size += report.getHeldCount() - holder.held.size();
    holder.held = report.getHeldList();
    holder.alone = false;
    Map<Long, Ask> ended = new HashMap<>(holder.asks);
    report.getRequestsList().forEach(lock -> ended.remove(lock.getRequest()));
    ended.keySet().forEach(holder.asks::remove);
    ended.values().forEach(this::remove);
    for (FileLock lock : report.getRequestsList()) {
      Kind kind = lock.getAtOnce() ? Kind.TRY : Kind.WAIT;
      holder.asks.computeIfAbsent(lock.getRequest(), number -> add(queue, lock, kind, holder))
              .kind =
          kind;
    }
  }

  // ---- requests

  private LockQueue queue(long file) {
    idleAlarm.setWithin(IDLE);
    return queues.computeIfAbsent(file, LockQueue::new);
  }

  /** {@link #settle} must follow. */
  private Ask add(LockQueue queue, FileLock lock, Kind kind, @Nullable Holder holder) {
    Ask ask =
        new Ask(queue, lock, kind, lock.getPlace() != 0 ? lock.getPlace() : ++lastPlace, holder);
    if (lock.getPlace() != 0) {
      queue.restored = true;
      waits.add(ask);
    } else if (holder != null) {
      ask.outcome = admission.refusalOfLock(queue.size(), size);
    }
    queue.add(ask);
    size++;
    return ask;
  }

  /** {@link #settle} must follow. */
  private void remove(Ask ask) {
    size -= ask.queue.asks.remove(ask) ? 1 : 0;
    waits.remove(ask);
  }

  /** Answers F_GETLK, after the state machine has found the file. */
  public CompletableFuture<Reply> conflicting(FileLock lock, Reply inLog) {
    if (inLog.getErrno() != 0 || marks.of(lock.getInode()).isEmpty()) {
      return CompletableFuture.completedFuture(inLog);
    }
    Ask ask = add(queue(lock.getInode()), lock, Kind.TEST, null);
    settle(ask.queue);
    return ask.decided.thenApplyAsync(
        decided -> {
          remove(ask);
          return Objects.requireNonNull(ask.outcome);
        },
        term);
  }

  /** Decides all requests that can be decided, and asks for what the others lack. */
  void settle(LockQueue queue) {
    List<Ask> open = new ArrayList<>(queue.asks);
    open.removeIf(ask -> ask.outcome != null);
    if (open.isEmpty()) {
      return;
    }
    queue.complete = true;
    for (LockMark mark : marks.of(queue.file)) {
      if (!isClaimed(queue.holders.get(mark.getNode()), mark.getNumber())) {
        queue.complete = false;
        queue.restored |= open.get(0).queued;
        claims.require(mark);
      }
    }
    for (Ask ask : open) {
      if (ask.holder != null && marks.number(queue.file, ask.holder.node) <= ask.holder.unmarked) {
        mark(queue, ask.holder);
      } else if (queue.complete) {
        ask.outcome = decide(ask);
      }
    }
    open.removeIf(ask -> ask.outcome == null);
    open.forEach(this::onDecided);
    if (queue.complete && queue.restored) {
      queue.restored = false;
      deadlockAlarm.setWithin(Duration.ZERO);
    }
  }

  /** Null: not yet. */
  private @Nullable Reply decide(Ask ask) {
    List<FileLock> against = ask.queue.conflicting(ask.lock, 1);
    if (ask.kind != Kind.WAIT && !against.isEmpty() && awaitsClose(ask, against.get(0).getNode())) {
      return null;
    }
    if (ask.kind == Kind.TEST) {
      LockReply.Builder found = LockReply.newBuilder();
      against.forEach(found::setConflicting);
      return Reply.newBuilder().setLock(found).build();
    }
    if (ask.kind == Kind.WAIT && !ask.queued && !against.isEmpty() && waits.wouldDeadlock(ask)) {
      return DEADLOCK;
    }
    if (against.isEmpty() && waits.isItsTurn(ask)) {
      return FixedReplies.DONE;
    }
    if (ask.kind == Kind.TRY) {
      return TAKEN;
    }
    waits.add(ask);
    return null;
  }

  /**
   * FUSE reports the last close of a file after close(2) has returned. So before a lock leads to a
   * refusal, its node is asked once whether it still has it.
   */
  private boolean awaitsClose(Ask ask, int node) {
    if (!ask.probing
        && node != ask.lock.getNode()
        && ask.queue.holders.containsKey(node)
        && ask.probed.add(node)) {
      ask.probing = true;
      var _ =
          claims
              .ask(node, LockClaim.newBuilder().addInodes(ask.queue.file).setAfterCloses(true))
              .thenRun(() -> {
                ask.probing = false;
                settle(ask.queue);
              });
    }
    return ask.probing;
  }

  private void onDecided(Ask ask) {
    waits.remove(ask);
    ask.decided.complete(null);
    if (ask.holder != null && !ask.answered) {
      answers.onDecided(ask, ask.holder);
    }
  }

  private void refuse(Ask ask, Reply refusal) {
    ask.outcome = refusal;
    onDecided(ask);
  }

  private void endDeadlocks() {
    for (Optional<Ask> found = waits.latestInDeadlock();
        found.isPresent();
        found = waits.latestInDeadlock()) {
      refuse(found.get(), DEADLOCK);
      settle(found.get().queue);
    }
  }

  /** No request waits at a node that is alone, so the wait-for graph here is whole. */
  private boolean mayBeAlone(LockQueue queue, Holder holder) {
    return queue.holders.size() == 1
        && !holder.asks.isEmpty()
        && queue.asks.stream().allMatch(ask -> ask.holder == holder && ask.isGranted())
        && marks.of(queue.file).size() == 1;
  }

  // ---- marks

  private static boolean isClaimed(@Nullable Holder holder, long mark) {
    return holder != null && !holder.alone && holder.number >= mark;
  }

  boolean isUnclaimed(long file, int node) {
    LockQueue queue = queues.get(file);
    long mark = marks.number(file, node);
    return mark != 0 && !isClaimed(queue == null ? null : queue.holders.get(node), mark);
  }

  private static LockMark newMark(LockQueue queue, Holder holder) {
    return LockMark.newBuilder()
        .setInode(queue.file)
        .setNode(holder.node)
        .setNumber(holder.number)
        .build();
  }

  private void mark(LockQueue queue, Holder holder) {
    if (holder.marking) {
      return;
    }
    holder.marking = true;
    var _ =
        marks
            .add(newMark(queue, holder))
            .whenComplete((reply, failure) -> onMarked(queue, holder, reply));
  }

  /**
   * @param reply null: the outcome is not known, and the node's next report repeats the attempt
   */
  private void onMarked(LockQueue queue, Holder holder, @Nullable Reply reply) {
    holder.marking = false;
    if (reply == null) {
      return;
    }
    for (Ask ask : holder.asks.values()) {
      if (ask.outcome == null && reply.getErrno() != 0) {
        refuse(ask, reply);
      }
    }
    settle(queue);
  }

  /** Called when a command was applied, in the same event. Nothing may be proposed here. */
  public void applied(Operation operation, Reply reply) {
    if (operation.hasExpireNode() || reply.hasJoined()) {
      int node =
          reply.hasJoined() ? reply.getJoined().getNode() : operation.getExpireNode().getNode();
      for (LockQueue queue : queues.values()) {
        Holder holder = queue.holders.get(node);
        if (holder != null && !isMember(node, holder.membership)) {
          forget(queue, holder);
        }
      }
      marks.all().stream().filter(mark -> mark.getNode() == node).forEach(claims::require);
      term.execute(() -> List.copyOf(queues.values()).forEach(this::settle));
    }
    if (operation.hasAddLockMark() || operation.hasDelegated() || operation.hasAddNode()) {
      unusedAlarm.setWithin(LockProtocol.UNUSED);
    }
  }

  private void forget(LockQueue queue, Holder holder) {
    replace(queue, holder, LockReport.getDefaultInstance());
    queue.holders.remove(holder.node);
    forgotten.merge(holder.node, holder.number, Math::max);
  }

  private void endIdleMarks() {
    List<LockMark> idle = new ArrayList<>();
    Map<Integer, List<Long>> refused = new TreeMap<>();
    for (LockQueue queue : queues.values()) {
      for (Holder holder : List.copyOf(queue.holders.values())) {
        if (holder.marking || term.now() - holder.reportedAt < IDLE.toNanos()) {
          continue;
        }
        long mark = marks.number(queue.file, holder.node);
        if (holder.alone ? mark == 0 : holder.isIdle() && (mark == 0 || mark > holder.number)) {
          forget(queue, holder);
        } else if (holder.isIdle()) {
          holder.unmarked = holder.number;
          idle.add(newMark(queue, holder));
        } else if (holder.asks.values().stream().anyMatch(Ask::isRefused)) {
          refused.computeIfAbsent(holder.node, node -> new ArrayList<>()).add(queue.file);
        }
      }
      settle(queue); // the marks that it waits for may have ended with the file
    }
    refused.forEach(claims::askForUnused); // no report follows a refusal, which may be on its way
    queues.values().removeIf(queue -> queue.holders.isEmpty() && queue.asks.isEmpty());
    if (!queues.isEmpty()) {
      idleAlarm.setWithin(IDLE);
    }
    marks.end(idle);
  }

  private void claimUnused() {
    Map<Integer, List<Long>> unclaimed = new TreeMap<>();
    for (LockMark mark : marks.all()) {
      unusedAlarm.setWithin(LockProtocol.UNUSED);
      if (isUnclaimed(mark.getInode(), mark.getNode())) {
        unclaimed.computeIfAbsent(mark.getNode(), node -> new ArrayList<>()).add(mark.getInode());
      }
    }
    unclaimed.forEach(claims::askForUnused);
  }

  public void checkInvariants() {
    assert size == queues.values().stream().mapToInt(LockQueue::size).sum()
        : "locks are miscounted";
    assert queues.isEmpty() || idleAlarm.isSet() : "nothing would end idle marks";
    for (LockQueue queue : queues.values()) {
      queue.checkInvariants();
      for (Holder holder : queue.holders.values()) {
        assert isMember(holder.node, holder.membership) : "locks outlive node " + holder.node;
        assert holder.asks.values().stream().noneMatch(Ask::isGranted)
                || marks.number(queue.file, holder.node) > holder.unmarked
                || term.names().isGone(queue.file)
            : "the next leader would not ask node " + holder.node + " about inode " + queue.file;
      }
    }
  }
}
