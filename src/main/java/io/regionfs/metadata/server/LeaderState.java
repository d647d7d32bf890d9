package io.regionfs.metadata.server;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.ReadReports;
import io.regionfs.metadata.server.delegations.AbsentHolders;
import io.regionfs.metadata.server.delegations.AcquisitionPolicy;
import io.regionfs.metadata.server.delegations.AllowanceRecalls;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.delegations.EndedExports;
import io.regionfs.metadata.server.delegations.JournalRecalls;
import io.regionfs.metadata.server.eviction.Evictions;
import io.regionfs.metadata.server.leases.CacheLeases;
import io.regionfs.metadata.server.leases.ReportedReads;
import io.regionfs.metadata.server.locks.LeaderLocks;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.members.ClientLeases;
import io.regionfs.metadata.server.members.Leases;
import io.regionfs.metadata.server.members.NodeMembership;
import io.regionfs.metadata.server.members.OrphanReconciler;
import io.regionfs.metadata.server.members.Upgrade;
import io.regionfs.metadata.server.term.Admission;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.NodeClients;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.server.term.VoterReleases;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The state that a replica keeps only while it leads, for one term. It is built from the replicated
 * state, with a fresh lease for every node and client. The next term starts with a new object. Only
 * events of its {@link TermEventLoop} touch it.
 */
final class LeaderState {
  /** How often a command of the service that has failed is repeated, per duration of a lease. */
  private static final int ATTEMPTS_PER_LEASE = 10;

  private static final ChangedInodes NO_CHANGES = new ChangedInodes();

  final TermEventLoop term;
  final Admission admission;
  final Proposals proposals;
  final NodeMembership members;
  final ClientLeases clients;
  final CacheLeases caches;
  final DelegationRecalls delegations;
  final JournalRecalls journals;
  final EndedExports exports;
  final AllowanceRecalls allowances;
  final AbsentHolders absent;
  final Evictions evictions;
  final AcquisitionPolicy acquisitions;
  final LeaderLocks locks;
  final Upgrade upgrade;
  private final CommandPipeline pipeline;
  private final @Nullable OrphanReconciler reconciler;

  /**
   * @param group null: this is the only replica
   * @param connections null: nodes cannot be called
   */
  LeaderState(
      MetadataOptions options,
      TermEventLoop term,
      ReplicatedLog log,
      @Nullable MetaReplicaGroup group,
      @Nullable NodeClients connections,
      HeapLimit heap,
      ServiceMetrics metrics) {
    NodeCalls nodes = connections == null ? null : new NodeCalls(term, connections);
    this.term = term;
    this.admission = new Admission(log, heap, term.names());
    this.proposals = new Proposals(log, term, admission, metrics);
    this.upgrade = new Upgrade(term, proposals, new VoterReleases(term, group, connections));
    this.acquisitions = new AcquisitionPolicy(term.names(), term::now, options.sharedPause());
    this.delegations = new DelegationRecalls(term, this::recallDirectories, acquisitions::returned);
    this.locks = new LeaderLocks(term, proposals, delegations, admission, nodes);
    this.journals = new JournalRecalls(term, proposals, nodes);
    this.exports = new EndedExports(term, proposals, delegations);
    this.allowances = new AllowanceRecalls(term, nodes);
    this.absent =
        new AbsentHolders(
            proposals, term, options.releaseAfter(), options.lease().dividedBy(ATTEMPTS_PER_LEASE));
    this.pipeline = new CommandPipeline(this);
    this.caches =
        new CacheLeases(
            term,
            options.cacheLease(),
            nodes,
            delegations,
            journals,
            proposals,
            this::opened,
            metrics);
    this.reconciler =
        nodes == null
            ? null
            : new OrphanReconciler(term, proposals, nodes, pipeline::isBeingOpened);
    Leases leases = new Leases(options.lease(), term, this::expireSilent);
    this.members =
        new NodeMembership(
            term,
            options.clusterId(),
            proposals,
            leases,
            caches,
            journals,
            nodes,
            this::lookForUnsettled);
    this.evictions =
        new Evictions(term, new Evictions.Parts(proposals, caches, delegations, leases), nodes);
    this.clients = new ClientLeases(options.sessionLease(), proposals, term);
    lookForUnsettled();
    evictions.start();
  }

  private void recallDirectories(int holder, List<Long> directories, boolean forOthers) {
    caches.recallDirectories(holder, directories, forOthers);
  }

  private void expireSilent(int node) {
    members.expireSilent(node);
  }

  private void opened(List<RecentOpen> recent) {
    evictions.opened(recent);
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
  CompletableFuture<Reply> command(Request request, CommandDescription command) {
    Operation operation = command.operation();
    return switch (operation.getOperationCase()) {
      case REQUEST_ALLOWANCE -> proposals.barrier().thenCompose(passed -> allowance(request));
      case MAKE_ROOM, LOST_BYTES, UNREADABLE -> evictions.answer(operation);
      default ->
          ReadReports.isReport(operation) ? reportReads(request) : pipeline.run(request, command);
    };
  }

  /** If no access time moves, nothing is written to the log. */
  private CompletableFuture<Reply> reportReads(Request request) {
    Operation report = request.getOperation();
    Operation left = ReportedReads.worthCommitting(term.names(), report);
    CompletableFuture<Reply> done =
        left == null
            ? proposals.barrier().thenApply(passed -> Reply.getDefaultInstance())
            : pipeline.run(request, CommandDescription.of(left));
    return done.thenApply(reply -> ReportedReads.withTimes(term.names(), report, reply));
  }

  /**
   * Answers a home that needs memory for a file. Programs wait for that in the middle of a write,
   * so the answer waits for no node's kernel. If nothing changes, nothing is written to the log.
   */
  private CompletableFuture<Reply> allowance(Request request) {
    Operation ask = request.getOperation();
    Reply known = term.names().allowances().known(ask.getRequestAllowance());
    if (known != null) {
      return CompletableFuture.completedFuture(known);
    }
    return term.names().quotaHolders().lacksRoom(ask)
        ? makeRoomFor(ask).thenCompose(made -> proposeAllowance(request, made))
        : proposeAllowance(request, evictions.isNeeded());
  }

  /** Recalls unused allowances, and then yields as {@link Evictions#makeRoomFor}. */
  CompletableFuture<Boolean> makeRoomFor(Operation operation) {
    return allowances
        .makeRoomFor(operation)
        .thenCompose(returned -> evictions.makeRoomFor(operation));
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
        .thenApply(reply ->
            mayEvict && reply.hasAllowance()
                ? reply.toBuilder()
                    .setAllowance(reply.getAllowance().toBuilder().setOthersAhead(true))
                    .build()
                : reply);
  }

  /** Called when a command was applied, in the same event. Nothing may be proposed here. */
  void applied(Command command, Reply reply, ChangedInodes changedInodes) {
    caches.opens().applied(command, reply);
    if (CommandPipeline.waitsForReturn(reply)) {
      return; // nothing was applied
    }
    delegations.applied(command.getOperation());
    Delegated batch = command.getOperation().getDelegated();
    boolean sentByBackup = batch.getSentBy() != 0 && batch.getJournal() == 0;
    if (batch.getAllReturned() || sentByBackup || command.getOperation().hasSalvage()) {
      lookForUnsettled(); // files in delegated directories could not be settled before
    }
    // Nobody else can have cached or be waiting for what a holder has changed.
    ChangedInodes seen = command.getOperation().hasDelegated() ? NO_CHANGES : changedInodes;
    pipeline.onApplied(command, reply, seen);
    exports.applied(command.getOperation());
    absent.applied(command.getOperation());
    evictions.applied(command, reply, changedInodes);
    locks.applied(command.getOperation(), reply);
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
