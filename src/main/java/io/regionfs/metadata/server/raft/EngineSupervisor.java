package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.core.State;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.metadata.server.log.MetaReplicaGroup.Verified;
import io.regionfs.metadata.state.MetaReplicaState;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the Raft engine, and opens a new one when it fails, with growing pauses. One thread watches
 * the engine and the free space on the disk, and takes snapshots when they are due. The engine is
 * only changed by this thread and by the callers of {@link #begin} and {@link #close}.
 */
final class EngineSupervisor implements LogStateMachine.Events {
  private static final Logger LOG = LoggerFactory.getLogger(EngineSupervisor.class);
  private static final long WATCH_MILLIS = 200;
  private static final long CHORE_MILLIS = 1000;
  private static final Backoff BACKOFF = Backoff.ofMillis(500, 10_000);
  private static final Duration HANDOVER_PAUSE = Duration.ofSeconds(30);
  private static final int CLOSE_SECONDS = 30;
  private static final String NO_LEADER =
      "hears from no leader: a majority must run, and reach this replica's second port";

  private final RaftOptions options;
  private final MetaReplicaState replicaState;
  private final LeaderTracker leaders;
  private final Appender appender;
  private final ReadBarriers barriers;
  private final DiskSpace space;
  private final ExecutorService workers = DaemonThreads.pool("raft-work");
  private final ScheduledExecutorService watch =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("raft-watch"));
  private final Snapshots snapshots;

  private volatile @Nullable SnapshotSchedule schedule;
  private volatile LogPosition position = LogPosition.UNKNOWN;

  private volatile @Nullable Engine engine;
  private volatile @Nullable LogStateMachine machine;
  private volatile boolean alone;

  private volatile boolean broken;
  private volatile String reason = "";

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private int reopenings;

  @GuardedBy("this")
  private long mayReopenAt = System.nanoTime();

  @GuardedBy("this")
  private long mayHandOverAt = System.nanoTime();

  EngineSupervisor(
      RaftOptions options,
      MetaReplicaState replicaState,
      LeaderTracker leaders,
      Appender appender,
      ReadBarriers barriers,
      LongSupplier freeBytes) {
    this.options = options;
    this.replicaState = replicaState;
    this.leaders = leaders;
    this.appender = appender;
    this.barriers = barriers;
    this.space = new DiskSpace(options.directory(), options.minFreeBytes(), freeBytes);
    this.snapshots = new Snapshots(replicaState, space, workers);
  }

  /** Opens the first engine and starts the watching thread. */
  @SuppressWarnings("FutureReturnValueIgnored") // the task reports its own failures
  synchronized void begin() throws IOException {
    live();
    space.check(0);
    watch.scheduleWithFixedDelay(
        this::lookAfter, WATCH_MILLIS, WATCH_MILLIS, TimeUnit.MILLISECONDS);
    if (options.role() != RaftOptions.Role.HERMIT) {
      repeat(Engine::connectToVoters);
      repeat(current -> current.storage().snapshots().checkIfOpened());
    }
  }

  private void live() throws IOException {
    LogStateMachine fresh = new LogStateMachine(replicaState, snapshots, leaders, this);
    machine = fresh;
    broken = false;
    Engine opened =
        Engine.open(
            options,
            fresh,
            snapshots,
            opening -> {
              engine = opening;
              appender.attach(opening.node());
              barriers.attach(opening.node());
            });
    schedule = new SnapshotSchedule(options, opened, snapshots, space);
    position = opened.position().orElse(position);
  }

  @Override
  public void leads(long term) {
    measureGroup();
    leaders.lead(term);
  }

  /** To be called before a replica is added. From then on, reads need barriers. */
  void groupMayGrow() {
    alone = false;
  }

  void measureGroup() {
    Engine current = engine;
    alone = current != null && current.isAlone();
  }

  @Override
  public void broke(String why) {
    reason = why;
    broken = true;
  }

  boolean isAlone() {
    return alone;
  }

  DiskSpace space() {
    return space;
  }

  /**
   * The problem of this replica, such as a failed engine or a full disk; empty if there is none.
   */
  String trouble() {
    if (broken) {
      return "the log's engine has stopped and is tried again: " + reason;
    }
    Engine current = engine;
    boolean stranded =
        leaders.isLeaderOverdue() && position.voters().contains(PeerNames.self(options));
    return Stream.of(
            space.shortage(),
            snapshots.trouble(),
            stranded ? NO_LEADER : "",
            current == null ? "" : current.storage().snapshots().refusal())
        .filter(text -> !text.isEmpty())
        .findFirst()
        .orElse("");
  }

  /** Where the log is, or was last seen before its engine failed. */
  LogPosition position() {
    return Optional.ofNullable(engine).flatMap(Engine::position).orElse(position);
  }

  /** As the watch has last seen it. Takes no lock of the engine. */
  LogPosition recentPosition() {
    return position;
  }

  LatestSnapshot lastSnapshot() {
    return snapshots.last();
  }

  @Nullable Engine engine() {
    return engine;
  }

  ScheduledExecutorService watch() {
    return watch;
  }

  CompletableFuture<Void> snapshot() {
    SnapshotSchedule current = schedule;
    return current == null
        ? CompletableFuture.failedFuture(new IOException("the log is closed"))
        : current.take();
  }

  CompletableFuture<Verified> verify() {
    if (broken) {
      return CompletableFuture.failedFuture(new IOException(trouble()));
    }
    Engine current = engine;
    LogStateMachine state = machine;
    if (current == null || state == null) {
      return CompletableFuture.failedFuture(new IOException("the log is closed"));
    }
    try {
      return CompletableFuture.supplyAsync(
          () -> state.verify(current.node()::getLastAppliedLogIndex), workers);
    } catch (RejectedExecutionException e) {
      return CompletableFuture.failedFuture(new IOException("the log is closed", e));
    }
  }

  /** Runs in the watching thread. */
  private void lookAfter() {
    try {
      synchronized (this) {
        if (closed) {
          return;
        }
        Engine current = engine;
        SnapshotSchedule due = schedule;
        LogPosition before = position;
        position = position();
        long inodes = replicaState.read(names -> names.inodes().count());
        space.check(due == null ? 0 : due.bytesToCome(position, inodes));
        if (current != null && current.node().getNodeState() == State.STATE_ERROR && !broken) {
          broke("it reports an error");
        }
        if (broken) {
          liveAgain();
        } else if (current != null && due != null) {
          handOverIfFull(current);
          space.refill();
          due.look(position);
          if (position.appliedIndex() > before.appliedIndex()) {
            current.storage().snapshots().onProgress();
          }
        }
      }
    } catch (RuntimeException e) {
      LOG.error("Could not look after the log in {}", options.directory(), e);
    }
  }

  /** Does a chore again and again. A worker does it, because it waits for hosts or the disk. */
  private void repeat(Consumer<Engine> chore) {
    AtomicBoolean running = new AtomicBoolean();
    Runnable work =
        () -> {
          try {
            Engine current = engine;
            if (current != null && current.position().isPresent()) {
              chore.accept(current);
            }
          } catch (RuntimeException e) {
            LOG.debug("The engine has ended during a chore", e);
          } finally {
            running.set(false);
          }
        };
    Runnable start =
        () -> {
          if (!running.getAndSet(true)) {
            workers.execute(work);
          }
        };
    var _ = watch.scheduleWithFixedDelay(start, WATCH_MILLIS, CHORE_MILLIS, TimeUnit.MILLISECONDS);
  }

  @GuardedBy("this")
  private void handOverIfFull(Engine current) {
    if (!space.shortage().isEmpty()
        && leaders.known().leads()
        && !alone
        && System.nanoTime() - mayHandOverAt >= 0) {
      mayHandOverAt = System.nanoTime() + HANDOVER_PAUSE.toNanos();
      LOG.warn("Hands over leadership, as there is no room for the log");
      current.node().transferLeadershipTo(com.alipay.sofa.jraft.entity.PeerId.ANY_PEER);
    }
  }

  @GuardedBy("this")
  private void liveAgain() {
    if (System.nanoTime() - mayReopenAt < 0) {
      return;
    }
    LOG.warn("Opens the log in {} again: {}", options.directory(), reason);
    die();
    replicaState.reset();
    try {
      LogDirectory.checkOwned(options.directory());
      live();
      LOG.info("The log in {} is open again", options.directory());
    } catch (IOException | RuntimeException e) {
      LOG.error("Could not open the log in {}", options.directory(), e);
      engine = null;
      broke(String.valueOf(e.getMessage()));
    }
    mayReopenAt = System.nanoTime() + BACKOFF.pause(++reopenings).toNanos();
  }

  private void die() {
    alone = false;
    appender.detach();
    barriers.detach();
    schedule = null;
    Engine dying = engine;
    engine = null;
    if (dying != null) {
      dying.close();
    }
    appender.abandon();
    leaders.nobody();
  }

  void close() {
    synchronized (this) {
      closed = true;
      die();
    }
    watch.shutdownNow();
    workers.shutdown();
    try {
      if (!workers.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS)
          || !watch.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS)) {
        LOG.error("The threads of the log have not ended after {} s", CLOSE_SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
