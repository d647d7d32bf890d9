package io.regionfs.metaserver;

import io.regionfs.meta.Messages;
import io.regionfs.meta.ReadReports;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.LockCommands;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.HeapLimit;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.RequestAllowance;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The state that a replica keeps only while it leads, for one term. It is built from the replicated
 * state, with a fresh lease for every node and client. The next term starts with a new object. Only
 * events of its {@link Term} touch it.
 */
final class LeaderState {
  /** How often a command of the service that has failed is repeated, per duration of a lease. */
  private static final int ATTEMPTS_PER_LEASE = 10;

  private static final Changes NO_CHANGES = new Changes();

  private final Term term;

  private final Admission admission;
  private final Proposals proposals;
  private final NodeMembership members;
  private final ClientLeases clients;
  private final CacheLeases caches;
  private final NameRaces races;
  private final DelegationRecalls delegations;
  private final JournalRecalls journals;
  private final EndedExports exports;
  private final AllowanceRecalls allowances;
  private final AbsentHolders absent;
  private final Evictions evictions;
  private final AcquisitionPolicy acquisitions;
  private final LeaderLocks locks;
  private final Replica replica;
  private final @Nullable OrphanReconciler reconciler;

  /**
   * @param connections null: nodes cannot be called
   */
  LeaderState(
      MetadataOptions options,
      Term term,
      Replica replica,
      ReplicatedLog log,
      @Nullable NodeClients connections,
      HeapLimit heap,
      ServiceMetrics metrics) {
    NodeCalls nodes = connections == null ? null : new NodeCalls(term, replica, connections);
    this.term = term;
    this.replica = replica;

    this.admission = new Admission(log, heap, replica);
    this.proposals = new Proposals(log, term, replica, admission, metrics);
    this.acquisitions = new AcquisitionPolicy(replica, term::now, options.sharedPause());
    this.delegations =
        new DelegationRecalls(term, replica, this::recallDirectories, acquisitions::returned);
    this.locks = new LeaderLocks(term, replica, proposals, delegations, admission, nodes);
    this.journals = new JournalRecalls(term, replica, proposals, nodes);
    this.exports = new EndedExports(term, replica, proposals, delegations);
    this.allowances = new AllowanceRecalls(term, replica, nodes);
    this.absent =
        new AbsentHolders(
            replica,
            proposals,
            term,
            options.releaseAfter(),
            options.lease().dividedBy(ATTEMPTS_PER_LEASE));
    this.races = new NameRaces(replica, proposals);
    this.caches =
        new CacheLeases(
            term,
            options.cacheLease(),
            replica,
            nodes,
            delegations,
            journals,
            proposals,
            this::opened,
            metrics);
    this.reconciler =
        nodes == null
            ? null
            : new OrphanReconciler(term, replica, proposals, nodes, caches::isBeingOpened);
    Leases leases = new Leases(options.lease(), term, node -> members().expireSilent(node));
    this.members =
        new NodeMembership(
            options,
            term.number(),
            replica,
            proposals,
            leases,
            caches,
            new SoleNode(term, replica, journals),
            nodes,
            this::lookForUnsettled);
    this.evictions =
        new Evictions(
            term, replica, new Evictions.Parts(proposals, caches, delegations, leases), nodes);
    this.clients = new ClientLeases(options.sessionLease(), replica, proposals, term);
    lookForUnsettled();
    evictions.start();
  }

  private void recallDirectories(int holder, List<Long> directories, boolean forOthers) {
    caches.tell(holder, outbox -> outbox.recallDirectories(directories, forOthers));
  }

  private void opened(List<RecentOpen> recent) {
    evictions.opened(recent);
  }

  Term term() {
    return term;
  }

  /** See {@link Proposals#barrier}. */
  CompletableFuture<Void> barrier() {
    return proposals.barrier();
  }

  NodeMembership members() {
    return members;
  }

  CacheLeases caches() {
    return caches;
  }

  LeaderLocks locks() {
    return locks;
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
    clients.heard(request);
    acquisitions.used(request);
    if (request.getMembership().hasRenew()) {
      recallDirectoriesIfShort();
    }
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
    if (request.getForgottenCount() > 0 && clients.isLatest(request)) {
      caches.onDropped(request);
    }
    return caches
        .command(request, () -> begin(request, request.getOperation()))
        .thenApply(reply -> evictions.marked(request, withoutFutileSettling(request, reply)));
  }

  /** A node that hears that its file stays at home tries to settle it. Only the last writer can. */
  private Reply withoutFutileSettling(Request request, Reply reply) {
    long file = request.getOperation().getClose().getInode();
    return reply.getRemoval().getAtHome()
            && replica.<Boolean>read(names -> names.unsettled(file, 1).isEmpty())
        ? FixedReplies.NOTHING_REMOVED
        : reply;
  }

  private CompletableFuture<Reply> begin(Request request, Operation operation) {
    return switch (operation.getOperationCase()) {
      case ACQUIRE -> CompletableFuture.completedFuture(acquisitions.refusalOfTree());
      case ACQUIRE_INODES -> answeredOr(request, this::acquire);
      case TAKE_LOCK_RIGHT ->
          answeredOr(request, asked -> CompletableFuture.completedFuture(LockCommands.DENIED));
      case CREATE ->
          propose(request, acquisitions.judged(operation))
              .thenApply(
                  reply -> {
                    acquisitions.onCreated(operation.getCreate(), reply);
                    return reply;
                  });
      case END_EXPORT ->
          exports
              .recallNamesOf(operation.getEndExport())
              .thenCompose(over -> propose(request, operation));
      default -> propose(request, operation);
    };
  }

  private boolean changesLimits(Operation operation) {
    return (operation.hasSetQuota() || operation.hasRename())
        && replica.<Boolean>read(names -> names.quotaHolders().changesLimits(operation));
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
    if (clients.hasGivenUp(request)) { // a later request may have been answered without the log
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(Errno.EIO, "its sender has given the request up"));
    }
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
    // Holders may have made files and hard links that decide whether a tree can get other limits.
    CompletableFuture<Void> known =
        changesLimits(operation) ? journals.recallAll() : CompletableFuture.completedFuture(null);
    return known
        .thenCompose(sent -> allowances.measured(request, operation))
        .thenCompose(measured -> races.decide(request, () -> proposeFenced(request, measured)))
        .thenCompose(
            reply -> {
              if (waitsForReturn(reply)) {
                return delegations.afterReturn(
                    request.getNode(), reply.getDelegatedList(), () -> propose(request, operation));
              }
              // A holder that waits for inode numbers sends no return either.
              if ((operation.hasDelegated()
                      || operation.hasReserveInodes()
                      || operation.hasReturnLockRight())
                  && reply.getErrno() == Errno.ENOSPC.code()) {
                delegations.refused(
                    operation.hasDelegated()
                        ? operation.getDelegated().getNode()
                        : request.getNode(),
                    reply);
              }
              if (operation.hasDelegated()) {
                return CompletableFuture.completedFuture(
                    reply.toBuilder().setClock(Messages.time(term.timeOfDay())).build());
              }
              return afterRecalls(operation, reply);
            });
  }

  private CompletableFuture<Reply> proposeFenced(Request request, Operation operation) {
    return caches.guard(
        request,
        operation,
        () -> locks.logged().propose(operation, judged -> proposeUnlessReplaced(request, judged)));
  }

  /** A command may have waited here for longer than its process has lived. */
  private CompletableFuture<Reply> proposeUnlessReplaced(Request request, Operation operation) {
    Reply refusal = new ReplacedProcesses(replica).refusal(request);
    return refusal == null
        ? proposals.propose(request, evictions.withReserves(operation))
        : answeredOr(request, late -> CompletableFuture.completedFuture(refusal));
  }

  /**
   * Holds back EDQUOT until nodes have returned their unused allowances, and files were evicted;
   * the client then asks again. Holds back a change of limits or of eviction until no node works
   * under the earlier ones.
   */
  private CompletableFuture<Reply> afterRecalls(Operation operation, Reply reply) {
    if (reply.getErrno() == Errno.EDQUOT.code()) {
      return allowances
          .makeRoomFor(operation)
          .thenCompose(returned -> evictions.makeRoomFor(operation))
          .thenApply(made -> reply.toBuilder().setMadeRoom(made).build());
    }
    if (reply.getErrno() != 0) {
      return CompletableFuture.completedFuture(reply);
    }
    boolean limits = changesLimits(operation);
    CompletableFuture<Void> returned =
        delegations.recallTrees(
            replica.read(names -> names.held().underOtherRulesAfter(operation)));
    return (limits ? returned.thenCompose(over -> allowances.makeRoomFor(operation)) : returned)
        .thenApply(made -> reply); // a node that is away adds nothing
  }

  /**
   * For commands that the leader may refuse without the log. A repeated one gets its first reply.
   */
  private CompletableFuture<Reply> answeredOr(
      Request request, Function<Request, CompletableFuture<Reply>> decision) {
    Reply known =
        replica.<@Nullable Reply>read(
            names -> names.answered(request.getClientId(), request.getSequence()));
    return known != null ? CompletableFuture.completedFuture(known) : decision.apply(request);
  }

  private CompletableFuture<Reply> acquire(Request request) {
    AcquireInodes sent = request.getOperation().getAcquireInodes();
    AcquireInodes asked =
        sent.toBuilder().setTakesVital(sent.getTakesVital() || members.hasOnlyOne()).build();
    int node = asked.getHolder().getNode();
    List<Long> inodes =
        admission.isShort()
            ? List.of()
            : acquisitions.choose(asked, inode -> caches.isCachedByOthers(inode, node));
    if (inodes.isEmpty() || inodes.stream().anyMatch(evictions::needs)) {
      return CompletableFuture.completedFuture(
          inodes.isEmpty() ? acquisitions.refusal(asked) : AcquisitionPolicy.briefRefusal());
    }
    AcquireInodes.Builder chosen = asked.toBuilder().clearInodes().addAllInodes(inodes);
    Operation operation = Operation.newBuilder().setAcquireInodes(chosen).build();
    List<Long> rights =
        replica.read(
            names ->
                names
                    .inodes()
                    .lockRights()
                    .keysAmong(asked.getInodesList().stream().filter(inodes::contains)));
    return delegations.recall(rights).thenCompose(returned -> propose(request, operation));
  }

  private static boolean waitsForReturn(Reply reply) {
    return reply.getErrno() != 0 && reply.getDelegatedCount() > 0;
  }

  /** Called when a command was applied, in the same event. Nothing may be proposed here. */
  void applied(Command command, Reply reply, Changes changes) {
    caches.opens().applied(command, reply);
    if (waitsForReturn(reply)) {
      return; // nothing was applied
    }
    delegations.applied(command.getOperation());
    Delegated batch = command.getOperation().getDelegated();
    boolean sentByBackup = batch.getSentBy() != 0 && batch.getJournal() == 0;
    if (batch.getAllReturned() || sentByBackup || command.getOperation().hasSalvage()) {
      lookForUnsettled(); // files in delegated directories could not be settled before
    }
    // Nobody else can have cached or be waiting for what a holder has changed.
    Changes seen = command.getOperation().hasDelegated() ? NO_CHANGES : changes;
    caches.changed(command, reply, seen);
    exports.applied(command.getOperation());
    absent.applied(command.getOperation());
    evictions.applied(command, reply, changes);
    locks.applied(command.getOperation(), reply, seen.granted());
    if (command.getOperation().hasDelegated()) {
      recallDirectoriesIfShort();
    }
    if (reconciler != null) {
      reconciler.applied(command.getOperation());
    }
  }

  /** Looks for files whose writer is gone and whose size and times only the home knows. */
  private void lookForUnsettled() {
    if (reconciler != null) {
      reconciler.look();
    }
  }

  /** Holders would go on acknowledging changes for which there is no room. */
  private void recallDirectoriesIfShort() {
    if (admission.isShort()) {
      delegations.recallAll();
    }
  }

  void checkInvariants() {
    members.checkInvariants();
    clients.checkInvariants();
    caches.checkInvariants();
    delegations.checkInvariants();
    locks.checkInvariants();
  }
}
