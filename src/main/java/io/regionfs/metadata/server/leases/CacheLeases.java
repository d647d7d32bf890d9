package io.regionfs.metadata.server.leases;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.ReadReports;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.delegations.JournalRecalls;
import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Grants nodes leases on inodes, so that they can cache answers, for one term of one leader.
 * Answers queries, and holds back commands, in a way that respects these leases.
 *
 * <p>Guarantee: once somebody has received an answer or read it from a cache, nobody receives or
 * reads an older one, on any host. In detail:
 *
 * <ul>
 *   <li><b>Grant.</b> An answer and its grant are made in one event, so no change can come between
 *       them. The grant is in the table before the answer is sent.
 *   <li><b>Start of a change.</b> A change is registered in the event that applies it, before
 *       anybody can read it. Every other node with a lease on one of its inodes then owes an answer
 *       to a recall. A {@link PendingChange} is registered for all inodes of the change, leased or
 *       not: a command that changed two inodes must not be visible in one of them while the other
 *       is still read in its old state.
 *   <li><b>While a change is pending,</b> its command is not answered, and neither are queries
 *       about its inodes. So a cache that still shows the old state is read before the change. A
 *       later command waits if it touches these inodes or if its answer could reveal them, and its
 *       own inodes wait with it. A refusal may reveal inodes that the command did not name, so it
 *       waits for all pending changes.
 *   <li><b>End of a pending change.</b> It ends when each holder of a lease has answered the
 *       recall, after dropping the inode, or cannot use its cache because its cache lease has
 *       expired. The leader counts this lease from the arrival of a renewal, the node from before
 *       it sent the renewal. This covers stopped nodes and lost answers.
 *   <li><b>A recall without an answer</b> stays owed when the pending change has ended. After half
 *       a lease, the leader refuses the node's renewals. So a node that calls do not reach cannot
 *       delay changes forever by renewing. If a recall has been owed for less than half a lease, a
 *       renewal may be granted even after the lease had expired, because a node drops its whole
 *       cache when its lease expires.
 *   <li><b>A recall that overtakes an answer.</b> The node keeps an answer only if it has dropped
 *       nothing about that inode since it asked.
 *   <li><b>The node that sends a command</b> gets no recall of the inodes that it dropped before it
 *       sent the command. Until it has the command's reply, it keeps no answers to queries about
 *       these inodes. So its leases on these directories end as soon as the command arrives, unless
 *       a query that it sent after the reply has come first. A change that has recalled such a
 *       lease stops waiting for the answer then.
 *   <li><b>Files that are open under a lease.</b> A node may open a file on which it has a lease
 *       without a call. So a grant leaves the table only by a recall, or by a command of the node
 *       that says that it has dropped the inode; a node does not say so of such a file. See {@link
 *       UnloggedOpens}.
 *   <li><b>A lease on a file that is being written</b> does not cover size and times, which the
 *       home has. Only the sole writer may cache pages, so a further writer counts as a change.
 *   <li><b>A lease covers the names of its inode</b>, whatever else changes in their directories.
 *   <li><b>Sealed files and caches</b> have {@link RangeLeases}. These name too many holders, but
 *       never too few.
 *   <li><b>Nodes that write a file</b> count as holders of a lease on it when it gets a set-user-id
 *       bit, a set-group-id bit or a capability. A write removes these, and the nodes do not ask
 *       before each write whether there are any.
 *   <li><b>All nodes</b> count as holders when a file gets a mark of lost stores that fails reads.
 *       Each recall says which of its files have one.
 *   <li><b>Delegated inodes</b> get no grants. See {@link JournalRecalls}. If their holder is away,
 *       the refusal brings its last reported state, which is outside the guarantee.
 *   <li><b>Access times</b> that reads move are the one exception to the guarantee. The leases
 *       stay, and their holders get a notice that nobody waits for.
 *   <li><b>A holder's query needs no barrier.</b> While the node's lease of this term lasts, no
 *       later leader shows a change. The node checks that lease when the answer has arrived.
 *   <li><b>A new leader</b> does not know who holds leases, nor which changes of the last term were
 *       still pending. It answers no query and no command until each node that was a member has
 *       dropped all grants of earlier terms, or until one cache lease has passed since the term
 *       began. (Renewals pass a barrier, so no renewal that was sent later can succeed at the old
 *       leader.) A node that knows a term ignores grants of earlier terms. It drops all its grants
 *       when it hears of a later term in a recall, a renewal, a join or a grant.
 *   <li><b>A deposed leader that was stopped and continues</b> may have queries whose barrier has
 *       passed. The log reports the end of the term before it applies commands of a later leader,
 *       and no event of the term runs after that. So at worst such an answer has the state in which
 *       the next leader began, and the query was sent before that. Its grant belongs to the old
 *       term. Commands that are applied after the term are not answered, because only the new
 *       leader knows which changes are pending.
 *   <li><b>A node that restarts or joins again</b> has dropped its cache before it asks to join,
 *       and keeps no answer to an earlier query. A node that is not a member gets no grants.
 * </ul>
 *
 * <p>The event that ends a pending change continues what waited for it. This cannot deadlock as
 * long as nodes answer recalls without waiting for calls of their own.
 */
public final class CacheLeases {
  /** Fewer in a small heap. */
  static final int MOST_GRANTS = (int) Math.min(1_000_000, Runtime.getRuntime().maxMemory() >> 10);

  /** While a change is pending, the ends of cache leases are noticed this late at most. */
  private static final Duration TICK = Duration.ofMillis(50);

  /** The files of an ended home are recalled in turn, because each may be owed by all nodes. */
  private static final int MOST_PENDING = 5_000;

  private final TermEventLoop term;
  private final Duration length;
  private final ServiceMetrics metrics;
  private final GrantTable grants = new GrantTable(MOST_GRANTS);
  private final RecallTracker recalls;
  private final Alarm ticks;

  /** Null: nothing can be recalled, so nothing is granted. */
  private final @Nullable Outboxes outboxes;

  private final DelegationRecalls delegations;
  private final JournalRecalls journals;
  private final UnloggedOpens opens;
  private final Grants granting;

  /**
   * Nodes that have ended or started again, and may have lost bytes. Their files are recalled, so
   * that all hosts give the same answer, whatever they had cached.
   */
  private final Set<Integer> endedHomes = new HashSet<>();

  /** The files of such a node that are still to be recalled. */
  private Iterator<Long> doubtful = Collections.emptyIterator();

  /**
   * @param nodes null: nodes cannot be called
   * @param recentOpens hears of the opens that answers to recalls list
   */
  public CacheLeases(
      TermEventLoop term,
      Duration cacheLease,
      @Nullable NodeCalls nodes,
      DelegationRecalls delegations,
      JournalRecalls journals,
      Proposals proposals,
      Consumer<List<RecentOpen>> recentOpens,
      ServiceMetrics metrics) {
    this.delegations = delegations;
    this.journals = journals;
    this.term = term;
    this.length = cacheLease;
    this.metrics = metrics;
    this.recalls = new RecallTracker(grants, cacheLease, this::recallFrom);
    this.opens = new UnloggedOpens(term, recalls, proposals);
    this.granting = new Grants(term, grants, recalls, opens, metrics);
    this.ticks = new Alarm(term, this::tick);
    this.outboxes =
        nodes == null
            ? null
            : new Outboxes(new Outbox.Context(term, nodes, recalls, opens, recentOpens, metrics));
    if (outboxes != null) {
      recalls.start(living(term.names()), term.now());
    }
  }

  private static List<Integer> living(Namespace namespace) {
    return namespace.nodes().all().stream()
        .filter(Nodes.Member::isLiving)
        .map(Nodes.Member::id)
        .toList();
  }

  private void recallFrom(LeaseHolder holder) {
    tell(holder.node(), outbox -> outbox.recallLeases(holder));
    ticks.setWithin(TICK);
  }

  /** Adds something to a node's outbox, if nodes can be called. */
  private void tell(int node, Consumer<Outbox> addition) {
    if (outboxes != null) {
      addition.accept(outboxes.of(node));
    }
  }

  public void recallDirectories(int holder, List<Long> directories, boolean forOthers) {
    tell(holder, outbox -> outbox.recallDirectories(directories, forOthers));
  }

  public Duration length() {
    return length;
  }

  public UnloggedOpens opens() {
    return opens;
  }

  /** Answers a node that has a lease of this term; null if the query has to wait for anything. */
  public @Nullable Reply answerHolder(Request request) {
    return outboxes != null
            && recalls.earlierTerms() == null
            && attempt(term.names(), request, List.of()) instanceof Reply reply
        ? reply
        : null;
  }

  /** Answers a query about names and inodes whose barrier has passed. */
  public CompletableFuture<Reply> answer(Request request) {
    return answer(request, List.of());
  }

  /**
   * @param heard the holders that have sent their journals since the query arrived
   */
  private CompletableFuture<Reply> answer(Request request, List<Integer> heard) {
    PendingChange hold = recalls.earlierTerms();
    if (hold == null) {
      Object found = attempt(term.names(), request, heard);
      if (found instanceof Reply reply) {
        return CompletableFuture.completedFuture(reply);
      }
      if (found instanceof Delegated delegated) {
        return answerAfter(delegated, request, heard);
      }
      hold = (PendingChange) found;
    }
    return hold.done().thenCompose(over -> answer(request, heard));
  }

  private CompletableFuture<Reply> answerAfter(
      Delegated held, Request request, List<Integer> heard) {
    if (request.getQuery().getRecalls()) {
      return delegations.afterReturn(request.getNode(), held.inodes, () -> answer(request, heard));
    }
    return journals
        .recall(held.holder, held.inodes)
        .thenCompose(sent ->
            sent
                ? answer(request, Stream.concat(heard.stream(), Stream.of(held.holder)).toList())
                : delegations
                    .afterReturn(request.getNode(), held.inodes, () -> answer(request, heard))
                    .thenApply(
                        reply -> DelegatedAnswers.withLastReported(term.names(), request, reply)));
  }

  /** Inodes of a query that their holder may have changed. */
  private record Delegated(int holder, List<Long> inodes) {}

  /** Returns the reply, or the {@link PendingChange} or {@link Delegated} to wait for. */
  private Object attempt(Namespace namespace, Request request, List<Integer> heard) {
    Query query = request.getQuery();
    Reply reply = namespace.withNewNames(query, namespace.query(query));
    Delegations delegated = namespace.inodes().delegations();
    if (!delegated.isEmpty()) {
      List<Long> held = DelegatedAnswers.heldFor(delegated, request, reply);
      for (long inode : held) {
        int holder = delegated.holder(inode);
        if (!heard.contains(holder)) {
          return new Delegated(
              holder, held.stream().filter(id -> delegated.holder(id) == holder).toList());
        }
      }
      reply = DelegatedAnswers.withoutHeld(delegated, request, reply);
    }
    if (!recalls.holdsNone()) {
      for (long inode : AffectedInodes.in(query, reply)) {
        PendingChange hold = recalls.holdOn(inode);
        if (hold != null) {
          return hold;
        }
      }
      reply = withoutHeld(reply);
    }
    return mayGrant() ? granting.withLeases(namespace, request, reply) : reply;
  }

  /** Also has room made in the table. */
  private boolean mayGrant() {
    if (grants.isNearlyFull()) {
      ticks.setWithin(TICK);
    }
    return outboxes != null && recalls.earlierTerms() == null;
  }

  /**
   * Removes from a listing the attributes of inodes with a pending change. A node that needs them
   * sends a query, which waits.
   */
  private Reply withoutHeld(Reply reply) {
    DirectoryPage.@Nullable Builder page = null;
    for (int i = 0; i < reply.getPage().getEntriesCount(); i++) {
      DirectoryEntry entry = reply.getPage().getEntries(i);
      if (entry.hasAttributes() && recalls.holdOn(entry.getInode()) != null) {
        page = page == null ? reply.getPage().toBuilder() : page;
        page.setEntries(i, entry.toBuilder().clearAttributes());
      }
    }
    return page == null ? reply : reply.toBuilder().setPage(page).build();
  }

  /** For a command that {@code ClientLeases#isLatest}. */
  public void onDropped(Request request, CommandDescription command) {
    for (long directory : command.directories()) {
      if (request.getForgottenList().contains(directory) && term.names().isDirectory(directory)) {
        recalls.onDropped(request.getNode(), directory);
      }
    }
  }

  /**
   * For a reply that no command of this term has made: completes when it shows no pending change.
   */
  public CompletableFuture<Void> shownBy(CommandDescription command, Reply reply) {
    return PendingChange.endOf(recalls.repeated(command, reply));
  }

  /** See {@link Grants#withLeaseOnFile}. */
  public Reply withLeaseOnFile(Request request, CommandDescription command, Reply reply) {
    return mayGrant() ? granting.withLeaseOnFile(term.names(), request, command, reply) : reply;
  }

  /** Called when a command was applied. Completes when no cache can show the old state any more. */
  public CompletableFuture<Void> changed(
      Request sender, CommandDescription command, Reply reply, ChangedInodes changedInodes) {
    Operation operation = command.operation();
    List<Long> inodes = new ArrayList<>(changedInodes.count());
    for (int i = 0; i < changedInodes.count(); i++) {
      inodes.add(changedInodes.inode(i));
    }
    if (ReadReports.isReport(operation)) {
      inodes.forEach(inode -> accessed(inode, sender.getNode()));
      inodes.clear();
    }
    for (ChangedInodes.Told told : changedInodes.told()) {
      told.nodes().forEach(node -> grantTo(node, told.inode()));
    }
    for (long inode : changedInodes.toldToAll()) {
      if (!term.names().inodes().delegations().isDelegated(inode)) { // else no other node reads it
        living(term.names()).forEach(node -> grantTo(node, inode));
      }
    }
    PendingChange hold = recalls.changed(command, reply, inodes, sender, term.now());
    if (hold != null) {
      metrics.held();
    }
    if (operation.hasExpireNode()) {
      recalls.ended(operation.getExpireNode().getNode());
      onHomeEnded(operation.getExpireNode().getNode());
    }
    return PendingChange.endOf(hold);
  }

  /** The node that has reported the read learns the new time from its reply. */
  private void accessed(long inode, int reporter) {
    for (int node : recalls.leasedTo(inode)) {
      if (node != reporter) {
        tell(node, outbox -> outbox.tellOfAccess(inode));
      }
    }
  }

  /**
   * Adds a lease that the node did not ask for, so that it gets a recall. A recall is the only way
   * for a node that writes a file to hear that the file has got privileges, and for a node that has
   * a file open to hear that the file was ended.
   */
  private void grantTo(int node, long inode) {
    LeaseHolder holder = recalls.grantee(node, term.now());
    if (holder != null) {
      grants.add(inode, holder.number());
    }
  }

  /** The node has joined in this term, and dropped its whole cache before. */
  public void joined(int node) {
    recalls.joined(node, term.now());
    if (term.names().inodes().countAtHome(node) > 0) {
      onHomeEnded(node);
    }
  }

  private void onHomeEnded(int node) {
    endedHomes.add(node);
    granting.onHomeEnded();
    ticks.setWithin(TICK);
  }

  /**
   * A member renews its lease; a barrier has passed since the call arrived.
   *
   * @return whether its cache lease was extended
   */
  public boolean renewed(int node) {
    return recalls.extend(node, term.now());
  }

  /** The node has reported that it leaves. Its cache is gone. */
  public void left(int node) {
    recalls.left(node, term.now());
  }

  /** Whether another node has a lease on the inode. */
  public boolean isCachedByOthers(long inode, int node) {
    return recalls.isLeasedToOthers(inode, node);
  }

  /** The number of leases in the table. Nodes may have dropped some of them. */
  public int leases() {
    return grants.size();
  }

  /** Ends the cache leases that have expired. */
  void tick() {
    recalls.tick(term.now());
    if (!doubtful.hasNext() && !endedHomes.isEmpty()) {
      doubtful =
          endedHomes.stream()
              .flatMap(home -> leasedAt(term.names(), home).stream())
              .toList()
              .iterator();
      endedHomes.clear();
    }
    for (int i = recalls.pendingChanges(); i < MOST_PENDING && doubtful.hasNext(); i++) {
      recalls.recallUnchanged(doubtful.next(), term.now());
    }
    if (recalls.waitsForTime() || doubtful.hasNext() || !endedHomes.isEmpty()) {
      ticks.setWithin(TICK);
    }
  }

  private List<Long> leasedAt(Namespace names, int home) {
    return grants.inodes(inode -> names.hasBytesAt(inode, home));
  }

  public void checkInvariants() {
    recalls.checkInvariants();
    assert recalls.holdsNone() || recalls.earlierTerms() != null || ticks.isSet()
        : "a change would wait for a silent node for ever";
    List<Long> leased = grants.inodes(inode -> true);
    grants.checkInvariants(leased);
    Delegations delegated = term.names().inodes().delegations();
    for (long inode : leased) {
      int holder = delegated.holder(inode);
      assert holder == 0 || !recalls.isLeasedToOthers(inode, holder)
          : "inode "
              + inode
              + " is delegated to "
              + holder
              + " and leased to "
              + recalls.leasedTo(inode);
    }
  }
}
