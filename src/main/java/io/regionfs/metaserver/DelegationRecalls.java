package io.regionfs.metaserver;

import io.regionfs.metaserver.ReplicatedLog.NotLeading;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks nodes to return delegated directories that somebody else needs, and lets calls wait for
 * that. A directory is returned by a command of its node, after all commands that the node carried
 * out in it.
 *
 * <p>If the node has ended without returning its directories, the calls fail with EIO: some names
 * in them may be known to that node only. If the log has no room for the return, they fail with
 * ENOSPC. Safe for use by many threads; no caller waits.
 */
final class DelegationRecalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DelegationRecalls.class);
  private static final Duration ATTEMPT = Duration.ofMillis(500);
  private static final long PAUSE_MILLIS = 100;

  /** How long calls wait for a backup to send the journal of a node that has ended. */
  private static final long BACKUP_MILLIS = 15_000;

  private final long term;
  private final Replica replica;
  private final @Nullable NodeCalls nodes;
  private final Consumer<List<Long>> shared;

  /** One for each directory that somebody waits for. */
  private final Map<Long, Awaited> awaited = new ConcurrentHashMap<>();

  /** The nodes that are returning everything. */
  private final Set<Integer> returningAll = ConcurrentHashMap.newKeySet();

  private final ExecutorService executor =
      Executors.newCachedThreadPool(DaemonThreads.numbered("delegation-recall"));

  private static final class Awaited {
    /** Whether another node than the holder waits. */
    private volatile boolean byOthers;

    /** Completes with null when the directory is free, or with why it will not be. */
    private final CompletableFuture<@Nullable Reply> outcome = new CompletableFuture<>();

    /** Completes when the log has no room for the return. Then there is a new one. */
    private final AtomicReference<CompletableFuture<@Nullable Reply>> noRoom =
        new AtomicReference<>(new CompletableFuture<>());

    CompletableFuture<@Nullable Reply> outcome() {
      return outcome.applyToEither(noRoom.get(), Function.identity());
    }
  }

  /**
   * @param nodes for calls to nodes, the caller closes it; null: nodes cannot be called
   * @param shared is told of directories that were returned because another node needed them
   */
  DelegationRecalls(
      long term, Replica replica, @Nullable NodeCalls nodes, Consumer<List<Long>> shared) {
    this.shared = shared;
    this.term = term;
    this.replica = replica;
    this.nodes = nodes;
  }

  /**
   * Calls the supplier when none of these directories is delegated any more.
   *
   * @param asker the node that needs them; 0: another client
   */
  CompletableFuture<Reply> afterReturn(
      int asker, List<Long> directories, Supplier<CompletableFuture<Reply>> next) {
    return returned(asker, directories)
        .outcome()
        .thenComposeAsync(
            refusal -> {
              if (refusal != null) {
                return CompletableFuture.completedFuture(refusal);
              }
              List<Long> left =
                  replica.read(
                      names ->
                          directories.stream()
                              .filter(names.inodes().delegations()::isDelegated)
                              .toList());
              return left.isEmpty() ? next.get() : afterReturn(asker, left, next);
            },
            this::runInTerm);
  }

  /** After the term, the client has to ask the next leader. */
  private void runInTerm(Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      throw new NotLeading("this replica led before");
    }
  }

  /**
   * Asks all living nodes for all their directories, unless they are being asked. Does not wait.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // after a failure, the next call asks again
  void recallAll() {
    int[] holders =
        replica.read(
            names ->
                names.inodes().delegations().nodes().filter(names.nodes()::isLiving).toArray());
    for (int holder : holders) {
      if (returningAll.add(holder)) {
        List<Long> held = replica.read(names -> names.inodes().directoriesDelegatedTo(holder));
        CompletableFuture<Reply> done = CompletableFuture.completedFuture(FixedReplies.DONE);
        (held.isEmpty() ? done : afterReturn(holder, held, () -> done))
            .whenComplete((reply, failure) -> returningAll.remove(holder));
      }
    }
  }

  /** Waits for the first directory. The recall names the others too, if there is none yet. */
  private Awaited returned(int asker, List<Long> directories) {
    long directory = directories.get(0);
    Awaited fresh = new Awaited();
    Awaited known = awaited.putIfAbsent(directory, fresh);
    if (replica.<Integer>read(n -> n.inodes().delegations().holder(directory)) != asker) {
      (known == null ? fresh : known).byOthers = true;
    }
    if (known != null) {
      return known;
    }
    try {
      executor.execute(() -> recall(directories, fresh));
    } catch (RejectedExecutionException e) {
      awaited.remove(directory);
      fresh.outcome.completeExceptionally(new NotLeading("this replica led before"));
    }
    return fresh;
  }

  private void recall(List<Long> directories, Awaited one) {
    long directory = directories.get(0);
    long pausesForBackup = BACKUP_MILLIS / PAUSE_MILLIS;
    try {
      while (!one.outcome.isDone()) {
        int holder = replica.read(names -> names.inodes().delegations().holder(directory));
        if (holder == 0) {
          end(directory, one, null);
        } else if (!replica.<Boolean>read(names -> names.nodes().isLiving(holder))) {
          if (pausesForBackup-- > 0 && replica.<Boolean>read(n -> n.awaitsJournalOf(holder))) {
            await(one);
          } else if (replica.<Integer>read(n -> n.inodes().delegations().holder(directory)) != 0) {
            end(directory, one, away(directory, holder));
          }
        } else {
          ask(holder, directories, one.byOthers);
          await(one);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over
      one.outcome.completeExceptionally(new NotLeading("this replica led before"));
    }
  }

  private static Reply away(long directory, int holder) {
    return FixedReplies.refusal(
        Errno.EIO,
        "inode "
            + directory
            + " is in use by node "
            + holder
            + ", which is away and has not said what it changed there: 'regionfs status' says when it is released");
  }

  private void ask(int holder, List<Long> directories, boolean forOthers)
      throws InterruptedException {
    if (nodes != null) {
      Recall.Builder recall = Recall.newBuilder().setTerm(term).setForOthers(forOthers);
      directories.stream().limit(LeaseHolder.MOST_AT_ONCE).forEach(recall::addDelegated);
      Reply reply = nodes.call(holder, Request.newBuilder().setRecall(recall), ATTEMPT);
      if (reply == null || reply.getErrno() != 0) {
        LOG.debug("Node {} does not answer the recall of {}", holder, directories);
      }
    }
  }

  private static void await(Awaited one) throws InterruptedException {
    try {
      one.outcome.get(PAUSE_MILLIS, TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException e) {
      LOG.trace("Asking again", e);
    }
  }

  private void end(long directory, Awaited one, @Nullable Reply refusal) {
    awaited.remove(directory, one);
    one.outcome.complete(refusal);
  }

  /** Called after a command was applied, with the replica's write lock held. Does not wait. */
  void applied(Operation operation) {
    boolean mayFree =
        operation.hasDelegated() || operation.hasExpireNode() || operation.hasAddNode();
    if (mayFree && !awaited.isEmpty()) {
      List<Long> returned = operation.getDelegated().getReturnedList();
      if (!returned.isEmpty() && awaited.values().stream().anyMatch(one -> one.byOthers)) {
        shared.accept(returned);
      }
      awaited.forEach(
          (directory, one) -> {
            if (replica.<Integer>read(n -> n.inodes().delegations().holder(directory)) == 0) {
              end(directory, one, null);
            }
          });
    }
  }

  /** The log had no room for what this node wanted to send. */
  void refused(int node, Reply refusal) {
    awaited.forEach(
        (directory, one) -> {
          if (replica.<Integer>read(n -> n.inodes().delegations().holder(directory)) == node) {
            one.noRoom.getAndSet(new CompletableFuture<>()).complete(refusal);
          }
        });
  }

  /** What is still waiting fails with {@link NotLeading}. Does not wait. */
  @Override
  public void close() {
    executor.shutdownNow();
    awaited
        .values()
        .forEach(
            one -> one.outcome.completeExceptionally(new NotLeading("this replica led before")));
  }
}
