package io.regionfs.metadata.client;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.LockProtocol;
import io.regionfs.metadata.client.NodeLocks.Next;
import io.regionfs.metadata.client.NodeLocks.Pending;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.JoinReply;
import io.regionfs.proto.LockAnswer;
import io.regionfs.proto.LockClaim;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockReply;
import io.regionfs.proto.LockReports;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the reports of {@link NodeLocks}, and lets programs wait. Safe for use by many threads.
 *
 * <pre>
 * asking  → granted, refused  by the answer, which the leader holds back for a moment
 * asking  → waiting           the answer has only the place in the queue
 * waiting → granted, refused  by a call of the leader
 * waiting → asking            after a second, as that call may get lost
 * either  → withdrawn         the caller gives up; the next report lacks the request
 * </pre>
 */
final class LockCalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LockCalls.class);
  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final Duration REJOIN_PAUSE = Duration.ofMillis(50);

  private final Environment environment;
  private final Commands commands;
  private final LeaderCalls calls;
  private final NodeCache cache;
  private final NodeLocks state;
  private final Workers workers;
  private volatile Runnable onLost = () -> {};
  private volatile Consumer<InodeId> awaitCloses = file -> {};

  LockCalls(Environment environment, Commands commands, LeaderCalls calls, NodeCache cache) {
    this.environment = environment;
    this.commands = commands;
    this.calls = calls;
    this.cache = cache;
    this.state = new NodeLocks(environment);
    this.workers = new Workers(environment, "metadata-locks", Integer.MAX_VALUE);
    environment.checkAfterEachEvent(state::checkInvariants);
  }

  void onLocksLost(Runnable listener) {
    onLost = listener;
  }

  void beforeLockRefusals(Consumer<InodeId> task) {
    awaitCloses = task;
  }

  private boolean isLeaseHeld() {
    return cache.leasedNanos() > 0;
  }

  /** See {@link io.regionfs.metadata.Metadata#grantsLocks}. */
  boolean grantsLocks(InodeId file) {
    return (state.isAlone(file) && isLeaseHeld()) || commands.delegated().holds(file);
  }

  /** See {@link io.regionfs.metadata.Metadata#lock}. */
  void lock(InodeId file, Lock lock, boolean wait, LongConsumer onQueued) {
    Next next = state.lock(file, lock, wait, isLeaseHeld());
    if (next == Next.ASK && markInJournal(file)) {
      next = state.lock(file, lock, wait, true);
    }
    if (next == Next.ASK) {
      try {
        next = ask(state.ask(file, lock, wait), onQueued);
      } catch (FsException e) {
        if (e.errno() != Errno.ESTALE) {
          throw e;
        }
        commands.delegated().sync(); // only the journal may have had the file
        next = ask(state.ask(file, lock, wait), onQueued);
      }
    }
    if (next == Next.REPORT) {
      report(file);
    }
  }

  /** No other node has a mark on a delegated file, or gets one before the journal is committed. */
  private boolean markInJournal(InodeId file) {
    DelegatedDirectories delegated = commands.delegated();
    LockMark mark = delegated.holds(file) ? state.newMark(file) : null;
    if (mark == null) {
      return false;
    }
    Reply reply = delegated.execute(Operation.newBuilder().setAddLockMark(mark));
    if (reply == null || reply.getErrno() != 0) {
      return false;
    }
    state.onJournaled(mark);
    return true;
  }

  private Next ask(Pending request, LongConsumer onQueued) {
    try {
      return await(request, onQueued);
    } catch (FsException e) {
      // A signal ends only a wait. A lock that is free is taken.
      if (e.errno() == Errno.EINTR && state.stopWaiting(request)) {
        reportBriefly(request.file, request.number);
        boolean usable = state.outcome(request).getErrno() == 0 && isLeaseHeld();
        Next next = usable ? state.take(request) : Next.ASK;
        if (next != Next.ASK) {
          return next;
        }
      }
      throw e;
    } finally {
      if (state.withdraw(request)) {
        reportBriefly(request.file, 0);
      }
    }
  }

  private Next await(Pending request, LongConsumer onQueued) {
    long place = 0;
    boolean due = true;
    while (true) {
      boolean leased = isLeaseHeld();
      if ((due || !leased) && !send(request.file, place == 0 ? request.number : 0, !leased)) {
        await(new CompletableFuture<>(), REJOIN_PAUSE);
        due = true;
        continue;
      }
      // Without a lease, only an answer that a majority has confirmed shows that the node is a
      // member.
      Next next = !leased || isLeaseHeld() ? state.take(request) : Next.ASK;
      if (next != Next.ASK) {
        return next;
      }
      long known = state.outcome(request).getPlace();
      if (known != place) {
        place = known;
        onQueued.accept(place);
      }
      boolean woken = await(state.decided(request), PAUSE);
      due =
          woken
              ? !state.outcome(request).getDecided()
              : !state.isReportedWithin(request.file, PAUSE);
    }
  }

  private boolean await(CompletableFuture<?> future, Duration most) {
    try {
      return environment.await(future, most);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while waiting for a lock", e);
    }
  }

  /** See {@link io.regionfs.metadata.Metadata#unlock}. */
  void unlock(InodeId file, Lock range) {
    if (state.unlock(file, range) == Next.REPORT) {
      report(file);
    }
  }

  /** See {@link io.regionfs.metadata.Metadata#conflicting}. */
  @Nullable Lock conflicting(InodeId file, Lock lock, Function<Query.Builder, Reply> service) {
    Lock own = state.conflicting(file, lock);
    if (own != null || (state.isAlone(file) && isLeaseHeld())) {
      return own;
    }
    int self = commands.self().value();
    LockReply reply =
        service
            .apply(Query.newBuilder().setConflictingLock(LockProtocol.message(file, self, lock)))
            .getLock();
    return reply.hasConflicting() ? LockProtocol.lock(reply.getConflicting(), self) : null;
  }

  /** See {@link MetadataClient#ownLocks}. */
  List<OwnLock> all() {
    return state.all();
  }

  /** See {@link MetadataClient#giveUpKeptPlaces}. */
  void giveUpKeptPlaces() {
    state.withdrawInherited().forEach(this::report);
  }

  /** For a caller that must not wait for a service that is away. */
  private void reportBriefly(InodeId file, long awaited) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    workers.executeUnlessClosed(() -> {
      report(file, awaited);
      done.complete(null);
    });
    try {
      var _ = workers.isClosed() || environment.await(done, PAUSE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void report(InodeId file) {
    report(file, 0);
  }

  /** If the caller has to give up, a worker goes on. */
  private void report(InodeId file, long awaited) {
    try {
      var _ = send(file, awaited, false);
    } catch (FsException e) {
      LOG.debug("The locks of inode {} are not reported: {}", file, e.getMessage());
      if (e.isOutcomeUnknown()) {
        workers.schedule(e.errno() == Errno.EINTR ? Duration.ZERO : PAUSE, () -> report(file));
      }
    }
  }

  /** Returns false if the membership has ended, and with it all locks. */
  private boolean send(InodeId file, long awaited, boolean confirmed) {
    if (commands.self().equals(NodeId.NONE)) {
      throw new FsException(Errno.ENOTCONN, "not a member of a cluster");
    }
    while (true) {
      LockReports.Builder report = state.report(file).setAwaited(awaited).setConfirmed(confirmed);
      Reply reply = calls.answer(commands.request().setLocks(report));
      if (reply.getErrno() == Errno.ESTALE.code()) {
        return false;
      }
      LockAnswer answer = LeaderCalls.checked(reply).getLockAnswer();
      state.onAnswer(answer);
      if (!answer.getAgain()) {
        return true;
      }
    }
  }

  /** Answers a call of the leader about locks. Does not wait. */
  void onRecall(Recall recall, Consumer<Reply> responder) {
    if (recall.hasLockAnswer()) {
      state.onAnswer(recall.getLockAnswer());
      responder.accept(Reply.getDefaultInstance());
      return;
    }
    LockClaim claim = recall.getLockClaim();
    workers.execute(() -> {
      if (claim.getAfterCloses()) {
        claim.getInodesList().forEach(file -> awaitCloses.accept(new InodeId(file)));
      }
      responder.accept(
          Reply.newBuilder().setClaimedLocks(state.claim(recall.getTerm(), claim)).build());
    });
  }

  void onLeaseLost() {
    state.onLeaseLost();
    onLost.run();
  }

  void onJoined(AddNode sent, JoinReply reply) {
    state.onJoined(sent, reply);
  }

  /** Stops the background calls. Locks that are not released yet end with the node's membership. */
  @Override
  public void close() {
    workers.close();
  }
}
