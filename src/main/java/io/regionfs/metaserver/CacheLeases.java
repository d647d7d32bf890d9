package io.regionfs.metaserver;

import io.regionfs.meta.PartialLeases;
import io.regionfs.meta.ReadReports;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.Delegations;
import io.regionfs.metaserver.state.LockRights;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Command;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.Grant;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcTransport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Grants nodes leases on inodes, so that they can cache answers, for one term of one leader.
 * Answers queries and commands in a way that respects these leases.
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
 *       these inodes.
 *   <li><b>Files that are open under a lease.</b> A node may open a file on which it has a lease
 *       without a call. So a grant leaves the table only by a recall, or by a command of the node
 *       that says that it has dropped the inode; a node does not say so of such a file. See {@link
 *       RemovalFences}.
 *   <li><b>The only writer of a file</b> gets a lease on it, although the home has its size and
 *       times. A further writer counts as a change.
 *   <li><b>Nodes that write a file</b> count as holders of a lease on it when it gets a set-user-id
 *       bit, a set-group-id bit or a capability. A write removes these, and the nodes do not ask
 *       before each write whether there are any.
 *   <li><b>Delegated inodes</b> get no grants. See {@link JournalRecalls}.
 *   <li><b>Access times</b> that reads move are the one exception to the guarantee. The leases
 *       stay, and their holders get a notice that nobody waits for.
 *   <li><b>{@linkplain PartialLeases Partial leases}</b> follow the same rules under a key of their
 *       own. A change of an inode is also one of this key, unless it only changes names in it.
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
final class CacheLeases {
  /** Fewer in a small heap. */
  static final int MOST_GRANTS = (int) Math.min(1_000_000, Runtime.getRuntime().maxMemory() >> 10);

  /**
   * How long an inode gets no leases after a recall. Leases on an inode that changes all the time
   * are not worth their recalls.
   */
  static final Duration COOLING = Duration.ofMillis(250);

  private static final int BYTES_PER_GRANT = 10;
  private static final int ENVELOPE_BYTES = 64;

  /** While a change is pending, the ends of cache leases are noticed this late at most. */
  private static final Duration TICK = Duration.ofMillis(50);

  private final Term term;
  private final Replica replica;
  private final ServiceMetrics metrics;
  private final GrantTable grants = new GrantTable(MOST_GRANTS);
  private final RecallTracker recalls;
  private final Alarm ticks;

  /** Null: nothing can be recalled, so nothing is granted. */
  private final @Nullable Outboxes outboxes;

  private final DelegationRecalls delegations;
  private final JournalRecalls journals;
  private final RemovalFences fences;

  /** The commands in progress. A repeated command gets the reply of the first. */
  private final Map<Caller, Call> calls = new HashMap<>();

  /**
   * Nodes that have ended or started again, and may have lost bytes. Their files are recalled, so
   * that all hosts give the same answer, whatever they had cached.
   */
  private final Set<Integer> endedHomes = new HashSet<>();

  private record Caller(long client, long sequence) {}

  /** A command in progress. */
  private static final class Call {
    final Request request;
    final CompletableFuture<Reply> reply = new CompletableFuture<>();

    /** Whether the command was applied in this term. If so, its reply waits for {@link #hold}. */
    boolean applied;

    @Nullable PendingChange hold;

    /** The partial lease on the file that the command has opened. */
    @Nullable Grant grant;

    Call(Request request) {
      this.request = request;
    }

    Reply withGrant(Reply plain) {
      Grant given = grant;
      return given == null ? plain : plain.toBuilder().setGrant(given).build();
    }

    boolean forgot(long inode) {
      return request.getForgottenList().contains(inode);
    }
  }

  /**
   * @param nodes null: nodes cannot be called
   * @param recentOpens hears of the opens that answers to recalls list
   */
  CacheLeases(
      Term term,
      Duration cacheLease,
      Replica replica,
      @Nullable NodeCalls nodes,
      DelegationRecalls delegations,
      JournalRecalls journals,
      ProxyOpens opens,
      Consumer<List<RecentOpen>> recentOpens,
      ServiceMetrics metrics) {
    this.delegations = delegations;
    this.journals = journals;
    this.term = term;
    this.replica = replica;
    this.metrics = metrics;
    this.recalls = new RecallTracker(grants, cacheLease, COOLING, this::recallFrom);
    this.fences = new RemovalFences(replica, recalls, opens, term::now);
    this.ticks = new Alarm(term, this::tick);
    this.outboxes =
        nodes == null
            ? null
            : new Outboxes(
                new Outbox.Context(term, replica, nodes, recalls, opens, recentOpens, metrics));
    if (outboxes != null) {
      recalls.start(replica.read(CacheLeases::living), term.now());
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
  void tell(int node, Consumer<Outbox> addition) {
    if (outboxes != null) {
      addition.accept(outboxes.of(node));
    }
  }

  /** Answers a query about names and inodes whose barrier has passed. */
  CompletableFuture<Reply> answer(Request request) {
    return answer(request, List.of());
  }

  /**
   * @param heard the holders that have sent their journals since the query arrived
   */
  private CompletableFuture<Reply> answer(Request request, List<Integer> heard) {
    long locked = request.getQuery().getConflictingLock().getInode();
    if (locked != 0
        && replica.<Integer>read(names -> names.inodes().lockRights().holder(locked)) != 0) {
      return delegations.afterReturn(
          request.getNode(), List.of(LockRights.key(locked)), () -> answer(request, heard));
    }
    PendingChange hold = recalls.earlierTerms();
    if (hold == null) {
      Object found = replica.read(namespace -> attempt(namespace, request, heard));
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
        .thenCompose(
            sent ->
                sent
                    ? answer(
                        request, Stream.concat(heard.stream(), Stream.of(held.holder)).toList())
                    : delegations.afterReturn(
                        request.getNode(), held.inodes, () -> answer(request, heard)));
  }

  /** Inodes of a query that their holder may have changed. */
  private record Delegated(int holder, List<Long> inodes) {}

  /** Returns the reply, or the {@link PendingChange} or {@link Delegated} to wait for. */
  private Object attempt(Namespace namespace, Request request, List<Integer> heard) {
    Query query = request.getQuery();
    Reply reply = namespace.query(query);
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
    if (request.getNode() == 0 || outboxes == null) {
      return reply;
    }
    long now = term.now();
    LeaseHolder holder = recalls.grantee(request.getNode(), now);
    if (holder == null || !namespace.nodes().isLiving(request.getNode())) {
      return reply;
    }
    long asked = query.getPartialLease() ? 0 : query.getAttributesOf();
    if (asked != 0
        && !delegated.isDelegated(asked)
        && namespace.isOnlyWriter(asked, request.getNode())) {
      return granted(namespace, reply, holder, List.of(asked), inode -> true);
    }
    List<Long> keepable = new ArrayList<>(AffectedInodes.keepable(namespace, query, reply));
    keepable.removeIf(delegated::isDelegated);
    if (query.getPartialLease()) {
      keepable = keepable.stream().map(PartialLeases::key).toList();
    }
    return granted(namespace, reply, holder, keepable, inode -> recalls.isCool(inode, now));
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

  private Reply granted(
      Namespace namespace,
      Reply reply,
      LeaseHolder holder,
      List<Long> inodes,
      LongPredicate worthIt) {
    // A page has left room for its grants.
    int most = reply.hasPage() ? RpcTransport.MAX_CALL_BYTES : RpcTransport.MAX_MESSAGE_BYTES;
    int room = most - ENVELOPE_BYTES - reply.getSerializedSize();
    List<Long> granted = new ArrayList<>(inodes.size());
    Set<Long> fenced = inodes.isEmpty() ? Set.of() : fences.fenced(namespace, holder.node());
    for (long inode : inodes) {
      if (fenced.contains(inode)) {
        continue;
      }
      room -= BYTES_PER_GRANT;
      if (room >= 0 && worthIt.test(inode) && grant(inode, holder)) {
        granted.add(inode);
      }
    }
    if (granted.isEmpty()) {
      return reply;
    }
    metrics.granted(granted.size());
    return reply.toBuilder()
        .setGrant(Grant.newBuilder().setTerm(term.number()).addAllInodes(granted))
        .build();
  }

  /** False if the table is full. */
  private boolean grant(long inode, LeaseHolder holder) {
    if (grants.isNearlyFull()) {
      ticks.setWithin(TICK);
    }
    return grants.add(inode, holder.number());
  }

  /** See {@link RemovalFences#guard}. */
  CompletableFuture<Reply> guard(
      Request request, Operation operation, Supplier<CompletableFuture<Reply>> proposal) {
    return fences.guard(request, operation, proposal);
  }

  /**
   * Carries out a client's command, and answers it when no cache can show the old state any more.
   * Fails as the proposal does.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the reply is what the caller has
  CompletableFuture<Reply> command(Request request, Supplier<CompletableFuture<Reply>> proposal) {
    Caller caller = new Caller(request.getClientId(), request.getSequence());
    Call call = new Call(request);
    Call first = calls.putIfAbsent(caller, call);
    if (first != null) {
      return first.reply;
    }
    Term.attempt(proposal)
        .thenCompose(reply -> held(call, call.withGrant(reply)))
        .whenComplete(
            (reply, failure) -> {
              calls.remove(caller);
              if (failure == null) {
                call.reply.complete(reply);
              } else {
                call.reply.completeExceptionally(Proposals.cause(failure));
              }
            });
    return call.reply;
  }

  private CompletableFuture<Reply> held(Call call, Reply reply) {
    Operation operation = call.request.getOperation();
    PendingChange hold = call.applied ? call.hold : recalls.repeated(operation, reply);
    if (hold == null || AffectedInodes.isAboutNone(operation)) {
      return CompletableFuture.completedFuture(reply);
    }
    return hold.done().thenApply(over -> reply);
  }

  /** Called when a command was applied. */
  void changed(Command command, Reply reply, Changes changes) {
    Operation operation = command.getOperation();
    Call call = calls.get(new Caller(command.getClientId(), command.getSequence()));
    List<Long> inodes = new ArrayList<>(changes.count());
    for (int i = 0; i < changes.count(); i++) {
      inodes.add(changes.inode(i));
      if (!PartialLeases.survive(operation, changes.inode(i))) {
        inodes.add(PartialLeases.key(changes.inode(i)));
      }
    }
    long written = operation.getOpen().getWrite() ? operation.getOpen().getInode() : 0;
    if (written != 0 && reply.getErrno() == 0 && !inodes.contains(written)) {
      inodes.add(written); // the only writer so far may have a lease
      if (call == null || !call.request.getPartialLease()) { // writers that take turns keep theirs
        inodes.add(PartialLeases.key(written));
      }
    }
    int actor = call == null ? 0 : call.request.getNode();
    if (ReadReports.isReport(operation)) {
      inodes.forEach(inode -> accessed(inode, actor));
      inodes.clear();
    }
    for (Changes.Told told : changes.told()) {
      told.nodes().forEach(node -> grantTo(node, told.inode()));
    }
    PendingChange hold =
        recalls.changed(
            operation,
            reply,
            inodes,
            actor,
            inode -> call != null && call.forgot(inode),
            term.now());
    if (hold != null) {
      metrics.held();
    }
    if (operation.hasExpireNode()) {
      recalls.ended(operation.getExpireNode().getNode());
      onHomeEnded(operation.getExpireNode().getNode());
    }
    if (call != null) {
      // A repeated command changes nothing, and its reply may be outdated.
      if (call.request.getPartialLease()
          && (operation.hasCreate()
              ? changes.count() > 0
              : written != 0 && isCurrent(reply.getAttributes()))) {
        call.grant = partialGrant(actor, reply.getAttributes().getInode());
      }
      call.hold = hold;
      call.applied = true;
    }
  }

  /** The node that has reported the read learns the new time from its reply. */
  private void accessed(long inode, int reporter) {
    for (int node : recalls.leasedTo(inode)) {
      if (node != reporter) {
        tell(node, outbox -> outbox.tellOfAccess(inode));
      }
    }
  }

  /** Whether only the open has changed these attributes, and the file has a name. */
  private boolean isCurrent(Attributes beforeOpen) {
    Query query = Query.newBuilder().setAttributesOf(beforeOpen.getInode()).build();
    return beforeOpen.getLinks() > 0
        && beforeOpen.toBuilder()
            .setAtHome(true)
            .build()
            .equals(replica.read(names -> names.query(query)).getAttributes());
  }

  /** None under a quota: the close would be late, and a removed file counts until then. */
  private @Nullable Grant partialGrant(int node, long file) {
    if (replica.<Boolean>read(names -> names.countsForQuota(file))) {
      return null;
    }
    LeaseHolder holder = outboxes == null ? null : recalls.grantee(node, term.now());
    long key = PartialLeases.key(file);
    if (holder == null || !grant(key, holder)) {
      return null;
    }
    metrics.granted(1);
    return Grant.newBuilder().setTerm(term.number()).addInodes(key).build();
  }

  /**
   * Adds a lease that the node did not ask for, so that it gets a recall. A recall is the only way
   * for a node that writes a file to hear that the file has got privileges, and for a node that has
   * a file open to hear that the file was ended.
   */
  private void grantTo(int node, long inode) {
    LeaseHolder holder = recalls.grantee(node, term.now());
    if (holder != null) {
      grant(inode, holder);
    }
  }

  /** The node has joined in this term, and dropped its whole cache before. */
  void joined(int node) {
    recalls.joined(node, term.now());
    if (replica.<Boolean>read(names -> names.inodes().countAtHome(node) > 0)) {
      onHomeEnded(node);
    }
  }

  private void onHomeEnded(int node) {
    endedHomes.add(node);
    ticks.setWithin(TICK);
  }

  /**
   * A member renews its lease; a barrier has passed since the call arrived.
   *
   * @return whether its cache lease was extended
   */
  boolean renewed(int node) {
    return recalls.extend(node, term.now());
  }

  /** The node has reported that it leaves. Its cache is gone. */
  void left(int node) {
    recalls.left(node, term.now());
  }

  /** Whether a client's command that opens this inode is in progress. */
  boolean isBeingOpened(long inode) {
    return calls.values().stream()
        .anyMatch(call -> call.request.getOperation().getOpen().getInode() == inode);
  }

  /** Whether another node has a lease on the inode. */
  boolean isCachedByOthers(long inode, int node) {
    return recalls.isLeasedToOthers(inode, node);
  }

  /** The number of leases in the table. Nodes may have dropped some of them. */
  int leases() {
    return grants.size();
  }

  /** Ends what ends by time alone: cache leases and {@link #COOLING}. */
  void tick() {
    recalls.tick(term.now());
    for (int home : List.copyOf(endedHomes)) {
      endedHomes.remove(home);
      replica
          .<List<Long>>read(names -> leasedAt(names, home))
          .forEach(file -> recalls.recallUnchanged(file, term.now()));
    }
    if (recalls.waitsForTime()) {
      ticks.setWithin(TICK);
    }
  }

  private List<Long> leasedAt(Namespace names, int home) {
    return grants.inodes(inode -> names.hasBytesAt(inode, home));
  }

  void checkInvariants() {
    recalls.checkInvariants();
    assert recalls.holdsNone() || recalls.earlierTerms() != null || ticks.isSet()
        : "a change would wait for a silent node for ever";
    List<Long> leased = grants.inodes(inode -> true);
    grants.checkInvariants(leased);
    Delegations delegated = replica.read(names -> names.inodes().delegations());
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
