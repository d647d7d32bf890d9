package io.regionfs.metaserver;

import io.regionfs.meta.PartialLeases;
import io.regionfs.meta.ReadReports;
import io.regionfs.metaserver.ReplicatedLog.NotLeading;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.Delegations;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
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
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Grants nodes leases on inodes, so that they can cache answers, for one term of one leader.
 * Answers queries and commands in a way that respects these leases.
 *
 * <p>Guarantee: once somebody has received an answer or read it from a cache, nobody receives or
 * reads an older one, on any host. In detail:
 *
 * <ul>
 *   <li><b>Grant.</b> An answer and its grant are made under the replica's read lock, so no change
 *       can come between them. The grant is in the table before the answer is sent.
 *   <li><b>Start of a change.</b> A change is registered under the replica's write lock, before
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
 *       passed. It checks, under the replica's lock, that the log has not reported the end of its
 *       term. The log reports this before it applies commands of a later leader. So at worst such
 *       an answer has the state in which the next leader began, and the query was sent before that.
 *       Its grant belongs to the old term. Commands that are applied after the term are not
 *       answered, because only the new leader knows which changes are pending.
 *   <li><b>A node that restarts or joins again</b> has dropped its cache before it asks to join,
 *       and keeps no answer to an earlier query. A node that is not a member gets no grants.
 * </ul>
 *
 * <p>No thread waits here. The thread that ends a pending change continues what waited for it. This
 * cannot deadlock as long as nodes answer recalls without waiting for calls of their own.
 */
final class CacheLeases implements AutoCloseable {
  /** Fewer in a small heap. */
  static final int MOST_GRANTS = (int) Math.min(1_000_000, Runtime.getRuntime().maxMemory() >> 10);

  /**
   * How long an inode gets no leases after a recall. Leases on an inode that changes all the time
   * are not worth their recalls.
   */
  static final Duration COOLING = Duration.ofMillis(250);

  private static final int BYTES_PER_GRANT = 10;
  private static final int ENVELOPE_BYTES = 64;
  private static final long SECOND = 1_000_000_000L;

  private final long term;
  private final Replica replica;
  private final InstantSource clock;
  private final ServiceMetrics metrics;
  private final GrantTable grants;
  private final RecallTracker recalls;
  private final @Nullable Recaller recaller;
  private final @Nullable AccessTimeNotifier accessTimes;
  private final DelegationRecalls delegations;
  private final RemovalFences fences;

  /** The commands in progress. A repeated command gets the reply of the first. */
  private final Map<Caller, Call> calls = new ConcurrentHashMap<>();

  /**
   * Nodes that have ended or started again, and may have lost bytes. Their files are recalled, so
   * that all hosts give the same answer, whatever they had cached.
   */
  private final Set<Integer> endedHomes = ConcurrentHashMap.newKeySet();

  private record Caller(long client, long sequence) {}

  /** A command in progress. */
  private static final class Call {
    final Request request;
    final CompletableFuture<Reply> reply = new CompletableFuture<>();

    /** Whether the command was applied in this term. If so, its reply waits for {@link #hold}. */
    volatile boolean applied;

    volatile @Nullable PendingChange hold;

    /** The partial lease on the file that the command has made. */
    volatile @Nullable Grant grant;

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
   * @param nodes for calls to nodes, the caller closes it; null: nothing can be recalled, so
   *     nothing is granted
   */
  CacheLeases(
      long term,
      Duration cacheLease,
      Replica replica,
      @Nullable NodeCalls nodes,
      DelegationRecalls delegations,
      ProxyOpens opens,
      InstantSource clock,
      int mostGrants,
      ServiceMetrics metrics) {
    this.delegations = delegations;
    this.term = term;
    this.replica = replica;
    this.clock = clock;
    this.metrics = metrics;
    this.grants = new GrantTable(mostGrants);
    this.recalls = new RecallTracker(grants, cacheLease, COOLING, this::recallFrom);
    this.fences = new RemovalFences(replica, recalls, opens, this::now);
    this.recaller =
        nodes == null ? null : new Recaller(term, recalls, nodes, opens, this::now, metrics);
    this.accessTimes =
        nodes == null
            ? null
            : new AccessTimeNotifier(
                term, replica, nodes, node -> recalls.grantee(node, now()) != null);
    if (recaller != null) {
      recalls.start(replica.read(CacheLeases::living), now());
    }
  }

  private static List<Integer> living(Namespace namespace) {
    return namespace.nodes().all().stream()
        .filter(Nodes.Member::isLiving)
        .map(Nodes.Member::id)
        .toList();
  }

  private void recallFrom(LeaseHolder holder) {
    if (recaller != null) {
      recaller.start(holder);
    }
  }

  private long now() {
    Instant now = clock.instant();
    return now.getEpochSecond() * SECOND + now.getNano();
  }

  /**
   * Answers a query about names and inodes whose barrier has passed. Fails with {@link NotLeading}
   * if the term is over.
   */
  CompletableFuture<Reply> answer(Request request) {
    PendingChange hold = recalls.earlierTerms();
    if (hold == null) {
      Object found = replica.read(namespace -> attempt(namespace, request));
      if (found instanceof Reply reply) {
        return CompletableFuture.completedFuture(reply);
      }
      if (found instanceof Delegated delegated) {
        return delegations.afterReturn(
            request.getNode(), delegated.directories, () -> answer(request));
      }
      hold = (PendingChange) found;
    }
    return hold.done().thenCompose(over -> answer(request));
  }

  /** Directories that have to be returned before a query is answered. */
  private record Delegated(List<Long> directories) {}

  /** Returns the reply, or the {@link PendingChange} or {@link Delegated} to wait for. */
  private Object attempt(Namespace namespace, Request request) {
    if (recalls.isClosed()) {
      throw new NotLeading("this replica led before");
    }
    Query query = request.getQuery();
    Reply reply = namespace.query(query);
    Delegations delegated = namespace.inodes().delegations();
    if (!delegated.isEmpty()) {
      List<Long> held = DelegatedAnswers.heldFor(delegated, request, reply);
      if (!held.isEmpty()) {
        return new Delegated(held);
      }
      reply = DelegatedAnswers.withoutHeld(delegated, query, reply);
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
    if (request.getNode() == 0 || recaller == null) {
      return reply;
    }
    long now = now();
    LeaseHolder holder = recalls.grantee(request.getNode(), now);
    if (holder == null || !namespace.nodes().isLiving(request.getNode())) {
      return reply;
    }
    long asked = query.getPartialLease() ? 0 : query.getAttributesOf();
    if (asked != 0 && namespace.isOnlyWriter(asked, request.getNode())) {
      return granted(namespace, reply, holder, List.of(asked), inode -> true);
    }
    List<Long> keepable = AffectedInodes.keepable(namespace, query, reply);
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
    for (long inode : inodes) {
      if (reply.getDelegatedList().contains(inode)) {
        continue;
      }
      room -= BYTES_PER_GRANT;
      if (room >= 0 && worthIt.test(inode) && grants.add(inode, holder.number())) {
        granted.add(inode);
      }
    }
    Set<Long> fenced = granted.isEmpty() ? Set.of() : fences.fenced(namespace, holder.node());
    granted.removeIf(fenced::contains); // what stays in the table costs a recall at most
    if (granted.isEmpty()) {
      return reply;
    }
    metrics.granted(granted.size());
    return reply.toBuilder()
        .setGrant(Grant.newBuilder().setTerm(term).addAllInodes(granted))
        .build();
  }

  /** See {@link Recaller#onRecentOpens}. */
  void onRecentOpens(Consumer<List<RecentOpen>> listener) {
    if (recaller != null) {
      recaller.onRecentOpens(listener);
    }
  }

  /** See {@link RemovalFences#guard}. */
  CompletableFuture<Reply> guard(
      Request request, Operation operation, Supplier<CompletableFuture<Reply>> proposal) {
    return fences.guard(request, operation, proposal);
  }

  /**
   * Carries out a client's command, and answers it when no cache can show the old state any more.
   * Fails as the proposal does, and with {@link NotLeading} if the term ends first; the command may
   * have been carried out then.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the reply is what the caller has
  CompletableFuture<Reply> command(Request request, Supplier<CompletableFuture<Reply>> proposal) {
    Caller caller = new Caller(request.getClientId(), request.getSequence());
    Call call = new Call(request);
    Call first = calls.putIfAbsent(caller, call);
    if (first != null) {
      return first.reply;
    }
    propose(proposal)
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

  private static CompletableFuture<Reply> propose(Supplier<CompletableFuture<Reply>> proposal) {
    try {
      return proposal.get();
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<Reply> held(Call call, Reply reply) {
    Operation operation = call.request.getOperation();
    if (recalls.isClosed()) {
      return CompletableFuture.failedFuture(new NotLeading("this replica led before"));
    }
    PendingChange hold =
        call.applied
            ? call.hold
            : replica.<@Nullable PendingChange>read(
                namespace -> recalls.repeated(operation, reply));
    if (hold == null || AffectedInodes.isAboutNone(operation)) {
      return CompletableFuture.completedFuture(reply);
    }
    return hold.done().thenApply(over -> reply);
  }

  /** Called after a command was applied, with the replica's write lock held. */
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
      inodes.add(PartialLeases.key(written));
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
            operation, reply, inodes, actor, inode -> call != null && call.forgot(inode), now());
    if (hold != null) {
      metrics.held();
    }
    if (operation.hasExpireNode()) {
      recalls.ended(operation.getExpireNode().getNode());
      endedHomes.add(operation.getExpireNode().getNode());
    }
    if (call != null) {
      // A repeated command changes nothing, and its reply may be outdated.
      if (call.request.getPartialLease() && operation.hasCreate() && changes.count() > 0) {
        call.grant = partialGrant(actor, reply.getAttributes().getInode());
      }
      call.hold = hold;
      call.applied = true;
    }
  }

  /** The node that has reported the read learns the new time from its reply. */
  private void accessed(long inode, int reporter) {
    for (int node : recalls.leasedTo(inode)) {
      if (node != reporter && accessTimes != null) {
        accessTimes.tell(node, inode);
      }
    }
  }

  /** None under a quota: the close would be late, and a removed file counts until then. */
  private @Nullable Grant partialGrant(int node, long file) {
    if (replica.<Boolean>read(names -> names.countsForQuota(file))) {
      return null;
    }
    LeaseHolder holder = recaller == null ? null : recalls.grantee(node, now());
    long key = PartialLeases.key(file);
    if (holder == null || !grants.add(key, holder.number())) {
      return null;
    }
    metrics.granted(1);
    return Grant.newBuilder().setTerm(term).addInodes(key).build();
  }

  /**
   * Adds a lease that the node did not ask for, so that it gets a recall. A recall is the only way
   * for a node that writes a file to hear that the file has got privileges, and for a node that has
   * a file open to hear that the file was ended.
   */
  private void grantTo(int node, long inode) {
    LeaseHolder holder = recalls.grantee(node, now());
    if (holder != null) {
      grants.add(inode, holder.number());
    }
  }

  /** The node has joined in this term, and dropped its whole cache before. */
  void joined(int node) {
    recalls.joined(node, now());
    if (replica.<Boolean>read(names -> names.inodes().countAtHome(node) > 0)) {
      endedHomes.add(node);
    }
  }

  /**
   * A member renews its lease; a barrier has passed since the call arrived.
   *
   * @return whether its cache lease was extended
   */
  boolean renewed(int node) {
    return recalls.extend(node, now());
  }

  /** The node has reported that it leaves. Its cache is gone. */
  void left(int node) {
    recalls.left(node, now());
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

  /**
   * Ends what ends by time alone: cache leases and {@link #COOLING}. To be called a few times per
   * {@link #COOLING}.
   */
  void tick() {
    recalls.tick(now());
    for (int home : List.copyOf(endedHomes)) {
      endedHomes.remove(home);
      replica
          .<List<Long>>read(names -> leasedAt(names, home))
          .forEach(file -> recalls.recallUnchanged(file, now()));
    }
  }

  private List<Long> leasedAt(Namespace names, int home) {
    return grants.inodes(inode -> names.hasBytesAt(inode, home));
  }

  /** Ends the term: pending replies fail with {@link NotLeading}. Does not wait. */
  @Override
  public void close() {
    recalls.close();
    if (recaller != null) {
      recaller.close();
    }
    if (accessTimes != null) {
      accessTimes.close();
    }
  }
}
