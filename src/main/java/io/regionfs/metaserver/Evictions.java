package io.regionfs.metaserver;

import io.regionfs.meta.Messages;
import io.regionfs.metaserver.ReplicatedLog.NotLeading;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.EvictionIndex;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.metaserver.state.VictimChoice;
import io.regionfs.metaserver.state.VictimChoice.Chosen;
import io.regionfs.model.Layout;
import io.regionfs.proto.Command;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.Evictable;
import io.regionfs.proto.EvictingDirectories;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.MakeRoom;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Renew;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Room;
import io.regionfs.proto.RoomNeed;
import io.regionfs.threads.DaemonThreads;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes room in directories that evict, for one term: for hosts that ask, and for quotas that are
 * used up or nearly so. One thread chooses and removes the files, so requests that arrive together
 * share a batch. Safe for use by many threads; no caller waits.
 */
final class Evictions implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Evictions.class);

  /** How long a request waits for files that are being closed, or that a sweep is about to find. */
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long PAUSE_MILLIS = 20;

  /** After this time, the load that a host has reported shows an eviction. */
  private static final long LOADS_NANOS = TimeUnit.MILLISECONDS.toNanos(700);

  /** How often victims are chosen anew for one request, because programs have opened them. */
  private static final int MOST_CHOICES = 20;

  /** Between two tasks that nobody waits for, unless the first has evicted something. */
  private static final long REST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Replica replica;
  private final InstantSource wall;
  private final EvictionIndex index = new EvictionIndex();
  private final HostRoom hosts;
  private final Evictor evictor;
  private final EvictionSweeper sweeper;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("evictions"));
  private final Set<CompletableFuture<?>> pending = ConcurrentHashMap.newKeySet();
  private final Chore quotaReserve = new Chore();
  private final Chore nextHomes = new Chore();

  /** When a host last got room, by System.nanoTime. Only the thread uses it. */
  private final Map<Integer, Long> relievedAt = new HashMap<>();

  /** When files were last evicted by the load of their host alone. Only the thread uses it. */
  private long chosenHostAt = System.nanoTime() - LOADS_NANOS;

  private volatile boolean needed;

  /** What {@link Evictions} uses of the leader's other parts. */
  record Parts(
      Proposals proposals, CacheLeases caches, DelegationRecalls delegations, Leases leases) {}

  /**
   * @param nodes for calls to nodes, the caller closes it; null: nodes cannot be called
   */
  Evictions(Replica replica, Parts parts, @Nullable NodeCalls nodes, InstantSource wall) {
    this.replica = replica;
    this.wall = wall;
    this.hosts = new HostRoom(parts.leases);
    this.evictor = new Evictor(replica, parts.proposals, parts.caches, index, nodes);
    this.sweeper = new EvictionSweeper(replica, index, evictor, parts.delegations, this::now);
    parts.caches.onRecentOpens(this::opened);
  }

  /** To be called when the term has begun, and {@link #applied} hears of all commands. */
  void start() {
    if (replica.<Boolean>read(names -> needed = EvictionIndex.isNeeded(names))) {
      sweeper.soon();
    }
  }

  private long now() {
    return Messages.nanos(Messages.time(wall.instant()));
  }

  /** Called after a command was applied, with the replica's write lock held. */
  void applied(Command command, Reply reply, Changes changes) {
    index.onRevision(command.getRevision());
    boolean before = needed;
    needed = replica.read(EvictionIndex::isNeeded);
    Operation operation = command.getOperation();
    if ((!before && !needed) || reply.getErrno() != 0) {
      return;
    }
    boolean rulesChanged = replica.read(names -> index.applied(names, command, changes));
    if (rulesChanged || before != needed || operation.hasExpireNode()) {
      sweeper.soon();
    }
    if ((operation.hasCreate() || operation.hasRequestAllowance())
        && choose(choice -> choice.isShortAfter(operation))) {
      quotaReserve.run(() -> evict(choose(choice -> choice.aheadOf(operation)), 0));
    }
  }

  private <T> T choose(Function<VictimChoice, T> question) {
    return replica.read(names -> question.apply(new VictimChoice(names, index, now())));
  }

  /** Returns whether any file is gone. */
  private boolean evict(Chosen chosen, int awaitedHost) throws InterruptedException {
    return !evictor.evict(EvictReason.EVICT_REASON_ROOM, chosen.victims(), awaitedHost).isEmpty();
  }

  // ---- what nodes tell and hear

  private void opened(List<RecentOpen> opens) {
    long now = now();
    for (RecentOpen open : opens) {
      index.opened(
          open.getInode(),
          now - TimeUnit.MICROSECONDS.toNanos(open.getAgeMicros()),
          open.getCount());
    }
  }

  /** Takes the opens of a renewal, and completes its reply. */
  Reply renewed(Renew renew, Reply reply) {
    opened(renew.getRecentOpensList());
    return needed && reply.hasRenewed()
        ? reply.toBuilder()
            .setRenewed(reply.getRenewed().toBuilder().setEvictable(evictable(renew.getNode())))
            .build()
        : reply;
  }

  /** Tells a node if it is about to write below a directory that evicts. */
  Reply marked(Request request, Reply reply) {
    Operation operation = request.getOperation();
    boolean below =
        needed
            && reply.getErrno() == 0
            && (operation.hasCreate()
                ? replica.<Boolean>read(
                    names -> EvictionIndex.covers(names, operation.getCreate().getParent()))
                : operation.getOpen().getWrite() && index.contains(operation.getOpen().getInode()));
    return below ? reply.toBuilder().setEvictable(evictable(request.getNode())).build() : reply;
  }

  private Evictable evictable(int node) {
    if (!hosts.areAllFull()) {
      return Evictable.getDefaultInstance();
    }
    nextHomes.run(this::findNextHomes);
    return Evictable.newBuilder().setNextHome(hosts.nextHome(node)).build();
  }

  private boolean findNextHomes() {
    HostRoom.Pool pool = hosts.pool();
    return choose(
        choice -> {
          hosts.update(pool, choice);
          return false;
        });
  }

  Reply list() {
    return Reply.newBuilder()
        .setEvictingDirectories(replica.<EvictingDirectories>read(index::list))
        .build();
  }

  static boolean answers(Operation operation) {
    return operation.hasMakeRoom() || operation.hasLostBytes() || operation.hasUnreadable();
  }

  /** For an operation of {@link #answers}. */
  CompletableFuture<Reply> answer(Operation operation) {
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
    long arrived = System.nanoTime();
    hosts.asked(ask);
    return attempts(() -> atHost(ask, arrived), Room.getDefaultInstance())
        .thenApply(room -> Reply.newBuilder().setRoom(room).build());
  }

  // ---- room

  private @Nullable Room atHost(MakeRoom ask, long arrived) throws InterruptedException {
    Long relieved = relievedAt.get(ask.getHost());
    if (relieved != null && relieved - arrived > 0 && HostRoom.isForNamedHost(ask)) {
      return Room.newBuilder().setMade(true).build();
    }
    if (!HostRoom.isForNamedHost(ask) && System.nanoTime() - chosenHostAt < LOADS_NANOS) {
      return null;
    }
    for (int i = 0; i < MOST_CHOICES; i++) {
      HostRoom.Pool pool = hosts.pool();
      Layout file = replica.read(names -> names.layoutOf(ask.getInode()));
      HostRoom.Plan plan = choose(choice -> pool.plan(ask, choice, file));
      Chosen chosen = plan.chosen();
      Room.Builder room =
          Room.newBuilder()
              .setHost(plan.host())
              .setFreeBytes(hosts.freeBytes(plan.host()) + chosen.bytes());
      if (chosen.victims().isEmpty()) {
        boolean waits =
            ask.getNeed() == RoomNeed.ROOM_NEED_AT_HOST && (chosen.closing() || sweeper.isBehind());
        return waits ? null : room.build();
      }
      if (evict(chosen, plan.host())) {
        boolean unused = findNextHomes();
        relievedAt.put(plan.host(), System.nanoTime());
        chosenHostAt = HostRoom.isForNamedHost(ask) ? chosenHostAt : System.nanoTime();
        return room.setMade(true).build();
      }
    }
    return null;
  }

  /** Completes with true if the quotas have room for the command now, perhaps by eviction. */
  CompletableFuture<Boolean> makeRoomFor(Operation operation) {
    return needed
        ? attempts(() -> underQuotas(operation), false)
        : CompletableFuture.completedFuture(false);
  }

  boolean isNeeded() {
    return needed;
  }

  private @Nullable Boolean underQuotas(Operation operation) throws InterruptedException {
    for (int i = 0; i < MOST_CHOICES; i++) {
      Chosen chosen = choose(choice -> choice.forQuotas(operation));
      if (chosen.victims().isEmpty()) {
        boolean waits = !chosen.enough() && (chosen.closing() || sweeper.isBehind());
        return waits ? null : chosen.enough();
      }
      boolean unused = evict(chosen, 0);
    }
    return null;
  }

  // ---- the thread

  /** Work for the thread. */
  private interface Task<T> {
    /** Null: the attempt is to be repeated in a moment. */
    @Nullable T run() throws InterruptedException;
  }

  /** Repeats a task until it has a result, or the patience is over. Other tasks run in between. */
  @SuppressWarnings("CollectionUndefinedEquality") // by identity
  private <T> CompletableFuture<T> attempts(Task<T> task, T otherwise) {
    CompletableFuture<T> result = new CompletableFuture<>();
    pending.add(result);
    attempt(task, otherwise, result, System.nanoTime() + PATIENCE_NANOS, 0);
    return result.whenComplete((value, failure) -> pending.remove(result));
  }

  private <T> void attempt(
      Task<T> task, T otherwise, CompletableFuture<T> result, long deadline, long pauseMillis) {
    Runnable once =
        () -> {
          try {
            T value = task.run();
            if (value == null && System.nanoTime() - deadline < 0) {
              attempt(task, otherwise, result, deadline, PAUSE_MILLIS);
            } else {
              result.complete(value == null ? otherwise : value);
            }
          } catch (InterruptedException | RejectedExecutionException e) {
            result.completeExceptionally(new NotLeading("this replica led before"));
          } catch (RuntimeException e) {
            result.completeExceptionally(e);
          }
        };
    try {
      var unused = thread.schedule(once, pauseMillis, TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(new NotLeading("this replica led before"));
    }
  }

  /** Work that nobody waits for. It is left out while the last of its kind runs or rests. */
  private final class Chore {
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile long restsUntil = System.nanoTime();

    /**
     * @param task returns whether it may run again at once
     */
    void run(Task<Boolean> task) {
      if (System.nanoTime() - restsUntil >= 0 && running.compareAndSet(false, true)) {
        var unused =
            Evictions.this
                .<Boolean>attempts(task, false)
                .whenComplete(
                    (again, failure) -> {
                      if (failure != null) {
                        LOG.debug("Nothing was evicted ahead", failure);
                      }
                      restsUntil = System.nanoTime() + (failure == null && again ? 0 : REST_NANOS);
                      running.set(false);
                    });
      }
    }
  }

  /** What is still waiting fails with {@link NotLeading}. Does not wait. */
  @Override
  public void close() {
    thread.shutdownNow();
    sweeper.close();
    evictor.close();
    pending.forEach(
        result -> result.completeExceptionally(new NotLeading("this replica led before")));
  }
}
