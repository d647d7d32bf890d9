package io.regionfs.metadata.server.eviction;

import io.regionfs.base.model.Layout;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.leases.CacheLeases;
import io.regionfs.metadata.server.members.Leases;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EvictionIndex;
import io.regionfs.metadata.state.VictimChoice;
import io.regionfs.metadata.state.VictimChoice.Chosen;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.Evictable;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.MakeRoom;
import io.regionfs.proto.Operation;
import io.regionfs.proto.QuotaAmount;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Renew;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Room;
import io.regionfs.proto.RoomNeed;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes room in directories that evict, for one term: for hosts that ask, and for quotas that are
 * used up or nearly so. One task at a time chooses and removes files, so requests that arrive
 * together share a batch.
 */
public final class Evictions {
  private static final Logger LOG = LoggerFactory.getLogger(Evictions.class);

  /** How long a request waits for files that are being closed, or that a sweep is about to find. */
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final Duration PAUSE = Duration.ofMillis(20);

  /** After this time, the load that a host has reported shows an eviction. */
  private static final long LOADS_NANOS = TimeUnit.MILLISECONDS.toNanos(700);

  /** How often victims are chosen anew for one request, because programs have opened them. */
  private static final int MOST_CHOICES = 20;

  /** Between two tasks that nobody waits for, unless the first has evicted something. */
  private static final long REST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final TermEventLoop term;
  private final EvictionIndex index = new EvictionIndex();
  private final HostRoom hosts;
  private final Leases leases;
  private final Evictor evictor;
  private final AssumedOpens assumed;
  private final EvictionSweeper sweeper;
  private final Chore quotaReserve;
  private final Chore nextHomes;

  /** When a host last got room, by {@link TermEventLoop#now}. */
  private final Map<Integer, Long> relievedAt = new HashMap<>();

  /** When files were last evicted by the load of their host alone. */
  private long chosenHostAt;

  /** Completes when the tasks so far have ended. */
  private CompletableFuture<?> tasks = CompletableFuture.completedFuture(null);

  private boolean needed;

  /** What {@link Evictions} uses of the leader's other parts. */
  public record Parts(
      Proposals proposals, CacheLeases caches, DelegationRecalls delegations, Leases leases) {}

  /**
   * @param nodes null: nodes cannot be called
   */
  public Evictions(TermEventLoop term, Parts parts, @Nullable NodeCalls nodes) {
    this.term = term;
    this.leases = parts.leases;
    this.hosts = new HostRoom(term, parts.leases);
    this.evictor = new Evictor(term, parts, index, nodes);
    this.assumed = new AssumedOpens(term, parts.leases, index);
    this.sweeper = new EvictionSweeper(term, index, evictor, this::now);
    this.quotaReserve = new Chore();
    this.nextHomes = new Chore();
    this.chosenHostAt = term.now() - LOADS_NANOS;
  }

  /** To be called when the term begins. */
  public void start() {
    needed = EvictionIndex.isNeeded(term.names());
    if (needed) {
      sweeper.soon();
    }
  }

  private long now() {
    return ProtoConversions.nanos(ProtoConversions.time(term.timeOfDay()));
  }

  /** Called when a command was applied. */
  public void applied(Command command, Reply reply, ChangedInodes changedInodes) {
    index.onRevision(command.getRevision());
    boolean before = needed;
    needed = EvictionIndex.isNeeded(term.names());
    Operation operation = command.getOperation();
    if ((!before && !needed) || reply.getErrno() != 0) {
      return;
    }
    boolean rulesChanged = index.applied(term.names(), command, changedInodes);
    if (rulesChanged || before != needed || operation.hasExpireNode()) {
      sweeper.soon();
    }
    if ((operation.hasCreate() || operation.hasRequestAllowance())
        && choose(choice -> choice.isShortAfter(operation))) {
      quotaReserve.run(() -> evict(choose(choice -> choice.aheadOf(operation)), 0));
    }
  }

  private <T> T choose(Function<VictimChoice, T> question) {
    return question.apply(new VictimChoice(term.names(), index, now()));
  }

  /** Yields whether any file is gone. */
  private CompletableFuture<Boolean> evict(Chosen chosen, int awaitedHost) {
    return evictor
        .evict(EvictReason.EVICT_REASON_ROOM, chosen.victims(), awaitedHost)
        .thenApply(gone -> !gone.isEmpty());
  }

  // ---- what nodes tell and hear

  /** A node has reported these opens. */
  public void opened(List<RecentOpen> opens) {
    long now = now();
    for (RecentOpen open : opens) {
      index.opened(
          open.getInode(),
          now - TimeUnit.MICROSECONDS.toNanos(open.getAgeMicros()),
          open.getCount());
    }
  }

  /** Takes the opens of a renewal, and completes its reply. */
  public Reply renewed(Renew renew, Reply reply) {
    opened(renew.getRecentOpensList());
    return needed && reply.hasRenewed()
        ? reply.toBuilder()
            .setRenewed(reply.getRenewed().toBuilder().setEvictable(evictable(renew.getNode())))
            .build()
        : reply;
  }

  /** Tells a node if it is about to write below a directory that evicts. */
  public Reply marked(int node, CommandDescription command, Reply reply) {
    boolean below =
        needed
            && reply.getErrno() == 0
            && (command.makesInode()
                ? EvictionIndex.covers(term.names(), command.directories().get(0))
                : command.operation().getOpen().getWrite() && index.contains(command.subject()));
    return below ? reply.toBuilder().setEvictable(evictable(node)).build() : reply;
  }

  private Evictable evictable(int node) {
    if (!hosts.areAllFull()) {
      return Evictable.getDefaultInstance();
    }
    nextHomes.run(() -> CompletableFuture.completedFuture(findNextHomes()));
    return Evictable.newBuilder().setNextHome(hosts.nextHome(node)).build();
  }

  private boolean findNextHomes() {
    HostRoom.Pool pool = hosts.pool();
    return choose(choice -> {
      hosts.update(pool, choice);
      return false;
    });
  }

  public Reply list() {
    return Reply.newBuilder().setEvictingDirectories(index.list(term.names())).build();
  }

  /** Answers MAKE_ROOM, LOST_BYTES or UNREADABLE, which enter no log. */
  public CompletableFuture<Reply> answer(Operation operation) {
    if (!needed) {
      return CompletableFuture.completedFuture(FixedReplies.DONE);
    }
    if (operation.hasLostBytes()) {
      return sweeper.reported(operation.getLostBytes()).thenApply(swept -> FixedReplies.DONE);
    }
    if (operation.hasUnreadable()) {
      Reply gone =
          Reply.newBuilder()
              .setEvicted(InodeList.newBuilder().addInodes(operation.getUnreadable()))
              .build();
      return sweeper
          .hasVanished(operation.getUnreadable())
          .thenApply(is -> is ? gone : FixedReplies.DONE);
    }
    MakeRoom ask = operation.getMakeRoom();
    long arrived = term.now();
    hosts.asked(ask);
    return leases
        .awaitLoads(Leases.FIRST_REPORTS)
        .thenCompose(known -> attempts(() -> atHost(ask, arrived), Room.getDefaultInstance()))
        .thenApply(room -> Reply.newBuilder().setRoom(room).build());
  }

  // ---- room

  private CompletableFuture<Optional<Room>> atHost(MakeRoom ask, long arrived) {
    Long relieved = relievedAt.get(ask.getHost());
    if (relieved != null && relieved - arrived > 0 && HostRoom.isForNamedHost(ask)) {
      return result(Room.newBuilder().setMade(true).build());
    }
    if (!HostRoom.isForNamedHost(ask) && term.now() - chosenHostAt < LOADS_NANOS) {
      return notYet();
    }
    return evictAtHost(ask, MOST_CHOICES);
  }

  private CompletableFuture<Optional<Room>> evictAtHost(MakeRoom ask, int choicesLeft) {
    if (choicesLeft == 0) {
      return notYet();
    }
    HostRoom.Pool pool = hosts.pool();
    Layout file = term.names().layoutOf(ask.getInode());
    HostRoom.Plan plan = choose(choice -> pool.plan(ask, choice, file));
    Chosen chosen = plan.chosen();
    Room.Builder room =
        Room.newBuilder()
            .setHost(plan.host())
            .setFreeBytes(hosts.freeBytes(plan.host()) + chosen.bytes());
    if (chosen.victims().isEmpty()) {
      boolean waits = ask.getNeed() == RoomNeed.ROOM_NEED_AT_HOST && mayFindMore(chosen);
      return waits ? notYet() : result(room.build());
    }
    return evict(chosen, plan.host())
        .thenCompose(any -> {
          if (!any) {
            return evictAtHost(ask, choicesLeft - 1);
          }
          var _ = findNextHomes();
          relievedAt.put(plan.host(), term.now());
          chosenHostAt = HostRoom.isForNamedHost(ask) ? chosenHostAt : term.now();
          return result(room.setMade(true).build());
        });
  }

  /** Completes with true if the quotas have room for the command now, perhaps by eviction. */
  public CompletableFuture<Boolean> makeRoomFor(Operation operation) {
    return needed
        ? attempts(() -> underQuotas(operation, MOST_CHOICES), false)
        : CompletableFuture.completedFuture(false);
  }

  /** Lets the allowances of a holder's batch include what eviction keeps free for writers. */
  public Operation withReserves(Operation operation) {
    if (!needed || !operation.getDelegated().hasAllowances()) {
      return operation;
    }
    Operation.Builder raised = operation.toBuilder();
    for (var ask : raised.getDelegatedBuilder().getAllowancesBuilder().getAllowancesBuilderList()) {
      QuotaAmount least = choose(choice -> choice.leastWithReserve(ask.build()));
      ask.setLeast(least);
    }
    return raised.build();
  }

  /** As {@link Evictor#needs}. */
  public boolean needs(long inode) {
    return evictor.needs(inode);
  }

  /** Whether the file is below a directory that evicts. */
  public boolean covers(long file) {
    return needed && index.contains(file);
  }

  public boolean isNeeded() {
    return needed;
  }

  private CompletableFuture<Optional<Boolean>> underQuotas(Operation operation, int choicesLeft) {
    if (choicesLeft == 0) {
      return notYet();
    }
    Chosen chosen = choose(choice -> choice.forQuotas(operation));
    if (chosen.victims().isEmpty()) {
      boolean waits = !chosen.enough() && mayFindMore(chosen);
      return waits ? notYet() : result(chosen.enough());
    }
    return evict(chosen, 0).thenCompose(any -> underQuotas(operation, choicesLeft - 1));
  }

  private boolean mayFindMore(Chosen chosen) {
    return chosen.closing() || sweeper.isBehind() || assumed.mayExist();
  }

  // ---- tasks

  private static <T> CompletableFuture<Optional<T>> result(T value) {
    return CompletableFuture.completedFuture(Optional.of(value));
  }

  /** The attempt is to be repeated in a moment. */
  private static <T> CompletableFuture<Optional<T>> notYet() {
    return CompletableFuture.completedFuture(Optional.empty());
  }

  /** Begins a task when the earlier ones have ended, in an event of its own. */
  private <T> CompletableFuture<T> enqueue(Supplier<CompletableFuture<T>> task) {
    CompletableFuture<T> result = tasks.thenComposeAsync(ended -> task.get(), term);
    tasks = result.handle((value, failure) -> true);
    return result;
  }

  /**
   * Repeats a task until it has a result, or the patience is over and no silent node is in the way.
   * Other tasks run in between.
   */
  private <T> CompletableFuture<T> attempts(
      Supplier<CompletableFuture<Optional<T>>> task, T otherwise) {
    return attemptsUntil(term.now() + PATIENCE_NANOS, task)
        .thenCompose(value ->
            value.isEmpty() && assumed.mayExist()
                ? assumed.ended().thenCompose(ended -> attempts(task, otherwise))
                : CompletableFuture.completedFuture(value.orElse(otherwise)));
  }

  private <T> CompletableFuture<Optional<T>> attemptsUntil(
      long deadline, Supplier<CompletableFuture<Optional<T>>> task) {
    return enqueue(task)
        .thenCompose(value ->
            value.isEmpty() && term.now() - deadline < 0
                ? term.pause(PAUSE).thenCompose(over -> attemptsUntil(deadline, task))
                : CompletableFuture.completedFuture(value));
  }

  /** Work that nobody waits for. It is left out while the last of its kind runs or rests. */
  private final class Chore {
    private boolean running;
    private long restsUntil = term.now();

    /**
     * @param task yields whether it may run again at once
     */
    void run(Supplier<CompletableFuture<Boolean>> task) {
      if (running || term.now() - restsUntil < 0) {
        return;
      }
      running = true;
      var _ =
          enqueue(task)
              .whenComplete((again, failure) -> {
                if (failure != null) {
                  LOG.debug("Nothing was evicted ahead", failure);
                }
                restsUntil = term.now() + (failure == null && again ? 0 : REST_NANOS);
                running = false;
              });
    }
  }
}
