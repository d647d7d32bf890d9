package io.regionfs.metaserver;

import io.regionfs.meta.Messages;
import io.regionfs.meta.ReadReports;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.HeapLimit;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.RequestAllowance;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The state that a replica keeps only while it leads, for one term. It is built from the replicated
 * state, with a fresh lease for every node and client. The next term starts with a new object.
 */
final class LeaderState implements AutoCloseable {
  private final long term;
  private final Admission admission;
  private final Proposals proposals;
  private final NodeMembership members;
  private final ClientLeases clients;
  private final CacheLeases caches;
  private final ProxyOpens opens;
  private final DelegationRecalls delegations;
  private final AllowanceRecalls allowances;
  private final AbsentHolders absent;
  private final Evictions evictions;
  private final AcquisitionPolicy acquisitions;
  private final Replica replica;
  private final InstantSource wall;
  private final @Nullable OrphanReconciler reconciler;
  private final @Nullable LockGrantNotifier lockNotices;

  /**
   * @param nodes for calls to nodes, the caller closes it; null: nodes cannot be called
   */
  LeaderState(
      MetadataOptions options,
      long term,
      Replica replica,
      ReplicatedLog log,
      @Nullable NodeCalls nodes,
      Clocks clocks,
      HeapLimit heap,
      ServiceMetrics metrics) {
    this.admission = new Admission(log, heap, replica);
    this.term = term;
    this.proposals = new Proposals(log, term, replica, admission, clocks, metrics);
    this.replica = replica;
    this.wall = clocks.wall();
    this.acquisitions =
        new AcquisitionPolicy(replica, () -> nanos(clocks.lease()), options.sharedPause());
    this.delegations = new DelegationRecalls(term, replica, nodes, acquisitions::returned);
    this.allowances = new AllowanceRecalls(term, replica, nodes);
    this.absent = new AbsentHolders(replica, proposals, clocks.lease(), options.releaseAfter());
    this.opens = new ProxyOpens(replica, proposals);
    this.caches =
        new CacheLeases(
            term,
            options.cacheLease(),
            replica,
            nodes,
            delegations,
            opens,
            clocks.lease(),
            CacheLeases.MOST_GRANTS,
            metrics);
    this.reconciler =
        nodes == null
            ? null
            : new OrphanReconciler(replica, proposals, nodes, caches::isBeingOpened);
    this.lockNotices = nodes == null ? null : new LockGrantNotifier(term, nodes);
    Leases leases = new Leases(options.lease(), clocks.lease());
    this.members =
        new NodeMembership(
            options,
            term,
            replica,
            proposals,
            leases,
            caches,
            opens,
            nodes,
            this::lookForUnsettled);
    this.evictions =
        new Evictions(
            replica, new Evictions.Parts(proposals, caches, delegations, leases), nodes, wall);
    this.clients = new ClientLeases(options.sessionLease(), replica, proposals, clocks.lease());
  }

  /**
   * @param wall the time of day, for stamps
   * @param lease measures leases; must not jump, because a step forward would end every lease
   */
  record Clocks(InstantSource wall, InstantSource lease) {}

  private static long nanos(InstantSource clock) {
    Instant now = clock.instant();
    return TimeUnit.SECONDS.toNanos(now.getEpochSecond()) + now.getNano();
  }

  long term() {
    return term;
  }

  NodeMembership members() {
    return members;
  }

  CacheLeases caches() {
    return caches;
  }

  Evictions evictions() {
    return evictions;
  }

  AbsentHolders absent() {
    return absent;
  }

  AllowanceRecalls allowances() {
    return allowances;
  }

  /** Called for each request. */
  void heard(Request request) {
    clients.heard(request.getClientId());
    acquisitions.used(request);
  }

  /** Carries out a client's command. */
  CompletableFuture<Reply> command(Request request) {
    if (request.getOperation().hasRequestAllowance()) {
      return allowance(request);
    }
    if (Evictions.answers(request.getOperation())) {
      return evictions.answer(request.getOperation());
    }
    if (ReadReports.isReport(request.getOperation())) {
      return reportReads(request);
    }
    return caches
        .command(
            request,
            () ->
                request.getOperation().hasAcquire()
                    ? acquire(request)
                    : propose(request, request.getOperation()))
        .thenApply(reply -> evictions.marked(request, reply));
  }

  /** If no access time moves, nothing is written to the log. */
  private CompletableFuture<Reply> reportReads(Request request) {
    Operation report = request.getOperation();
    Operation left =
        replica.<@Nullable Operation>read(names -> ReportedReads.worthCommitting(names, report));
    CompletableFuture<Reply> done =
        left == null
            ? proposals.barrier().thenApply(passed -> Reply.getDefaultInstance())
            : caches.command(request, () -> propose(request, left));
    return done.thenApply(
        reply -> replica.read(names -> ReportedReads.withTimes(names, report, reply)));
  }

  /**
   * Answers a home that needs memory for a file. Programs wait for that in the middle of a write,
   * so the answer waits for no node's kernel. If nothing changes, nothing is written to the log.
   */
  private CompletableFuture<Reply> allowance(Request request) {
    RequestAllowance ask = request.getOperation().getRequestAllowance();
    return proposals
        .barrier()
        .thenCompose(
            passed -> {
              Reply known = replica.<@Nullable Reply>read(names -> names.allowances().known(ask));
              return known != null
                  ? CompletableFuture.completedFuture(known)
                  : proposeAllowance(request);
            });
  }

  private CompletableFuture<Reply> proposeAllowance(Request request) {
    Operation operation = request.getOperation();
    return replica.<Boolean>read(n -> n.quotaHolders().lacksRoom(operation.getRequestAllowance()))
        ? allowances
            .makeRoomFor(operation)
            .thenCompose(returned -> evictions.makeRoomFor(operation))
            .thenCompose(made -> proposeAllowance(request, made))
        : proposeAllowance(request, evictions.isNeeded());
  }

  /**
   * @param mayEvict whether a home that gets too little is to ask again. Another one has then taken
   *     the room first.
   */
  private CompletableFuture<Reply> proposeAllowance(Request request, boolean mayEvict) {
    return proposals
        .propose(request, request.getOperation())
        .thenApply(
            reply ->
                mayEvict && reply.hasAllowance()
                    ? reply.toBuilder()
                        .setAllowance(reply.getAllowance().toBuilder().setOthersAhead(true))
                        .build()
                    : reply);
  }

  /** Proposes a command that its caller may give. */
  private CompletableFuture<Reply> propose(Request request, Operation operation) {
    return propose(request, operation, false);
  }

  /**
   * @param current whether the state is known to be that of the present leader. Only then is a
   *     refusal sure.
   */
  private CompletableFuture<Reply> propose(Request request, Operation operation, boolean current) {
    Reply drained = members.refusalOfDrained(request, operation);
    Reply refusal =
        request.hasCaller() || drained != null
            ? replica.<@Nullable Reply>read(names -> refusal(names, request, operation, drained))
            : null;
    if (refusal == null) {
      return proposeChecked(request, operation);
    }
    if (waitsForReturn(refusal)) {
      return delegations.afterReturn(
          request.getNode(), refusal.getDelegatedList(), () -> propose(request, operation));
    }
    return current
        ? CompletableFuture.completedFuture(refusal)
        : proposals.barrier().thenCompose(passed -> propose(request, operation, true));
  }

  /** A command that was carried out before gets its earlier reply, whatever has changed since. */
  private static @Nullable Reply refusal(
      Namespace names, Request request, Operation operation, @Nullable Reply drained) {
    if (names.answered(request.getClientId(), request.getSequence()) != null) {
      return null;
    }
    return drained != null ? drained : names.refusal(request.getCaller(), operation);
  }

  /** Proposes the command again when delegated directories that it needs have been returned. */
  private CompletableFuture<Reply> proposeChecked(Request request, Operation operation) {
    return allowances
        .measured(request, operation)
        .thenCompose(
            measured ->
                caches.guard(request, operation, () -> proposals.propose(request, measured)))
        .thenCompose(
            reply -> {
              if (waitsForReturn(reply)) {
                return delegations.afterReturn(
                    request.getNode(), reply.getDelegatedList(), () -> propose(request, operation));
              }
              // A holder that waits for inode numbers sends no return either.
              if ((operation.hasDelegated() || operation.hasReserveInodes())
                  && reply.getErrno() == Errno.ENOSPC.code()) {
                delegations.refused(
                    operation.hasDelegated()
                        ? operation.getDelegated().getNode()
                        : request.getNode(),
                    reply);
              }
              if (operation.hasDelegated()) {
                return CompletableFuture.completedFuture(
                    reply.toBuilder().setClock(Messages.time(wall.instant())).build());
              }
              return afterQuotaRecalls(request.getNode(), operation, reply);
            });
  }

  /**
   * Holds back EDQUOT until nodes have returned their unused allowances, and files were evicted;
   * the client then asks again. Holds back a change of limits until no node works under the earlier
   * ones.
   */
  private CompletableFuture<Reply> afterQuotaRecalls(int asker, Operation operation, Reply reply) {
    if (reply.getErrno() == Errno.EDQUOT.code()) {
      return allowances
          .makeRoomFor(operation)
          .thenCompose(returned -> evictions.makeRoomFor(operation))
          .thenApply(made -> reply.toBuilder().setMadeRoom(made).build());
    }
    boolean changedLimits =
        reply.getErrno() == 0
            && (operation.hasSetQuota() || operation.hasRename())
            && replica.<Boolean>read(names -> names.quotaHolders().changedLimits(operation));
    if (!changedLimits) {
      return CompletableFuture.completedFuture(reply);
    }
    List<Long> held = replica.read(names -> names.quotaHolders().recharged(operation));
    CompletableFuture<Reply> done = CompletableFuture.completedFuture(reply);
    return (held.isEmpty() ? done : delegations.afterReturn(asker, held, () -> done))
        .thenCompose(returnedOrAway -> allowances.makeRoomFor(operation))
        .thenApply(made -> reply); // a node that is away adds nothing
  }

  /** A node that cannot get a directory now is told so without a command. */
  private CompletableFuture<Reply> acquire(Request request) {
    Reply known =
        replica.<@Nullable Reply>read(
            names -> names.answered(request.getClientId(), request.getSequence()));
    if (known != null) {
      return CompletableFuture.completedFuture(known);
    }
    Acquire asked = request.getOperation().getAcquire();
    long directory =
        admission.isShort()
            ? 0
            : acquisitions.choose(asked, inode -> caches.isCachedByOthers(inode, asked.getNode()));
    if (directory == 0) {
      return CompletableFuture.completedFuture(acquisitions.refusal(asked));
    }
    Acquire chosen = asked.toBuilder().setDirectory(directory).build();
    return propose(request, Operation.newBuilder().setAcquire(chosen).build());
  }

  private static boolean waitsForReturn(Reply reply) {
    return reply.getErrno() != 0 && reply.getDelegatedCount() > 0;
  }

  /** Called after a command was applied, with the replica's write lock held. */
  void applied(Command command, Reply reply, Changes changes) {
    if (waitsForReturn(reply)) {
      return; // nothing was applied
    }
    delegations.applied(command.getOperation());
    Delegated batch = command.getOperation().getDelegated();
    boolean sentByBackup = batch.getSentBy() != 0 && batch.getJournal() == 0;
    if (batch.getAllReturned() || sentByBackup || command.getOperation().hasSalvage()) {
      lookForUnsettled(); // files in delegated directories could not be settled before
    }
    caches.changed(command, reply, changes);
    opens.applied(command, reply);
    evictions.applied(command, reply, changes);
    if (lockNotices != null) {
      lockNotices.applied(changes);
    }
    if (reconciler != null) {
      reconciler.applied(command.getOperation());
    }
  }

  /** Looks for files whose writer is gone and whose size and times only the home knows. */
  void lookForUnsettled() {
    if (reconciler != null) {
      reconciler.look();
    }
  }

  /** Does what depends on time alone. To be called many times a second. */
  void tick() {
    caches.tick();
    if (admission.isShort()) {
      delegations
          .recallAll(); // holders would go on acknowledging changes for which there is no room
    }
  }

  /** Ends memberships and sessions whose lease has expired, and delegations of lost nodes. */
  void sweep() {
    members.expireSilent();
    clients.sweep();
    absent.sweep();
  }

  /** Ends the term: pending replies fail with {@link ReplicatedLog.NotLeading}. Does not wait. */
  @Override
  public void close() {
    evictions.close();
    delegations.close();
    allowances.close();
    caches.close();
    if (lockNotices != null) {
      lockNotices.close();
    }
    if (reconciler != null) {
      reconciler.close();
    }
  }
}
