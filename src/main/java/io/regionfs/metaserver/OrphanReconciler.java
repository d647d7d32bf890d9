package io.regionfs.metaserver;

import io.regionfs.meta.Messages;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Namespace.Unsettled;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Settle;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Settles files whose writer disappeared without reporting their size, times and memory, which only
 * the home knows. A thread looks for such files when a term begins and when a node joins or leaves.
 * It asks each file's home and proposes the answer as a command. If a home does not answer, its
 * files are tried again while it is a member, and when it joins. A file whose writer ended before
 * the home had made the region is settled as empty. A file that programs at its home use by
 * passthrough is tried again later: they can write without their node, and a settled file is
 * leased.
 *
 * <p>The answer is proposed only if nobody has opened the file since before the home was asked.
 * This is checked within the monitor of {@link Proposals}, so the command comes before any later
 * open.
 */
final class OrphanReconciler implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OrphanReconciler.class);
  private static final Duration ATTEMPT = Duration.ofSeconds(1);

  /** A node that has just joined answers no calls yet. */
  private static final long FIRST_PAUSE_MILLIS = 100;

  private static final long LONGEST_PAUSE_MILLIS = 30_000;

  /**
   * The number of inodes that are examined at once under the replica's lock. Commands can run in
   * between.
   */
  private static final int SLICE = 10_000;

  private final Replica replica;
  private final Proposals proposals;
  private final NodeCalls nodes;
  private final LongPredicate opening;
  private final AtomicBoolean asked = new AtomicBoolean();
  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("orphan-reconciler"));

  /** The inode that is being settled; 0 if a node has opened it since. */
  private volatile long watched;

  /** Files that are to be settled when their holder has returned them. */
  private final Set<Long> delegated = ConcurrentHashMap.newKeySet();

  private volatile boolean closed;

  /** The next attempt for members that were silent. Only the thread uses it. */
  private @Nullable Future<?> retry;

  /**
   * @param opening whether a command that opens this inode is in progress
   */
  OrphanReconciler(Replica replica, Proposals proposals, NodeCalls nodes, LongPredicate opening) {
    this.replica = replica;
    this.proposals = proposals;
    this.nodes = nodes;
    this.opening = opening;
  }

  /** Lets the thread look for files to settle. Does not wait. */
  void look() {
    if (asked.compareAndSet(false, true)) {
      try {
        executor.execute(
            () -> {
              asked.set(false);
              settleAll(FIRST_PAUSE_MILLIS);
            });
      } catch (RejectedExecutionException e) {
        LOG.debug("The term is over", e);
      }
    }
  }

  /** Called after a command was applied. */
  void applied(Operation operation) {
    boolean opened = operation.hasOpen() && operation.getOpen().getInode() == watched;
    if (opened || operation.hasDelegated() || operation.hasMoveFile()) {
      watched = 0;
    }
    if (operation.getDelegated().getReturnedCount() > 0
        && delegated.removeIf(file -> !isDelegated(file))) {
      look();
    }
  }

  private boolean isDelegated(long file) {
    return replica.read(names -> names.inodes().delegations().isDelegated(file));
  }

  /**
   * @param pauseMillis before the next attempt, if a member does not answer
   */
  private void settleAll(long pauseMillis) {
    if (retry != null) {
      retry.cancel(false);
    }
    Set<Integer> silent = new HashSet<>();
    Set<Integer> busy = new HashSet<>();
    int settled = 0;
    try {
      long last = replica.read(Namespace::lastInode);
      for (long from = 1; from <= last && !closed; from += SLICE) {
        long first = from;
        for (Unsettled one : replica.<List<Unsettled>>read(n -> n.unsettled(first, SLICE))) {
          if (!closed && !silent.contains(one.home())) {
            settled += settle(one, silent, busy);
          }
        }
      }
      if (!busy.isEmpty() || replica.read(n -> silent.stream().anyMatch(n.nodes()::isLiving))) {
        long next = Math.min(pauseMillis * 3 / 2, LONGEST_PAUSE_MILLIS);
        retry = executor.schedule(() -> settleAll(next), pauseMillis, TimeUnit.MILLISECONDS);
      }
    } catch (RejectedExecutionException e) {
      LOG.debug("The term is over", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over
    } catch (RuntimeException e) {
      LOG.error("Could not settle files whose writers are gone", e);
    }
    if (settled > 0) {
      LOG.info("{} files whose writers are gone were settled", settled);
    }
  }

  /**
   * @param silent gets the file's home if it does not answer
   * @param busy gets it if programs there use the file by passthrough
   */
  private int settle(Unsettled file, Set<Integer> silent, Set<Integer> busy)
      throws InterruptedException {
    watched = file.inode();
    if (!isUnsettled(file)) {
      return 0;
    }
    delegated.add(file.inode()); // before the check, so that no return is missed
    if (isDelegated(file.inode())) {
      return 0;
    }
    delegated.remove(file.inode());
    Query query = Query.newBuilder().setAttributesOf(file.inode()).build();
    Attributes known = replica.read(n -> n.query(query)).getAttributes();
    HomeCall stat =
        HomeCall.newBuilder()
            .setInode(file.inode())
            .setStat(Ping.getDefaultInstance())
            .setMaybeUnwritten(
                known.getSize() == 0
                    && known.getCopiesCount() == 0
                    && known.getStripeHostsCount() == 0)
            .build();
    Reply reply = nodes.call(file.home(), Request.newBuilder().setHome(stat), ATTEMPT);
    if (reply == null) {
      silent.add(file.home());
      return 0;
    }
    if (reply.getHome().getDirect()) {
      busy.add(file.home());
      return 0;
    }
    boolean unwritten = reply.getHome().hasUnwritten();
    if (reply.getErrno() != 0 || !(unwritten || reply.getHome().hasStat())) {
      LOG.debug("Inode {} cannot be settled: {}", file.inode(), reply.getDetail());
      return 0;
    }
    Settle first =
        unwritten
            ? Settle.newBuilder().setMtime(known.getMtime()).setCtime(known.getCtime()).build()
            : reply.getHome().getStat();
    RegionStat all = withOtherParts(Messages.regionStat(first), known, stat, silent);
    if (all == null) {
      return 0;
    }
    Settle values = Messages.settle(new InodeId(file.inode()), all);
    Operation settle = Operation.newBuilder().setSettle(values).build();
    return proposals.proposeIf(settle, () -> isUndisturbed(file)) ? 1 : 0;
  }

  /**
   * Adds the memory and the times of the file's other parts, except lost ones.
   *
   * @param silent gets the host of a part that cannot tell now; the result is null then
   */
  private @Nullable RegionStat withOtherParts(
      RegionStat first, Attributes file, HomeCall stat, Set<Integer> silent)
      throws InterruptedException {
    RegionStat all = first;
    for (NodeId primary : Messages.layout(file).primaries()) {
      int host = primary.value();
      if (host == file.getHome()) {
        continue;
      }
      Reply reply =
          silent.contains(host)
              ? null
              : nodes.call(host, Request.newBuilder().setHome(stat), ATTEMPT);
      if (reply == null || reply.getErrno() == Errno.EAGAIN.code()) {
        silent.add(host);
        return null;
      }
      if (reply.getHome().hasStat()) {
        all = all.withOtherPart(Messages.regionStat(reply.getHome().getStat()));
      }
    }
    return all;
  }

  private boolean isUndisturbed(Unsettled file) {
    return !opening.test(file.inode()) && isUnsettled(file) && watched == file.inode();
  }

  private boolean isUnsettled(Unsettled file) {
    return replica.<List<Unsettled>>read(n -> n.unsettled(file.inode(), 1)).contains(file);
  }

  /** Does not wait. */
  @Override
  public void close() {
    closed = true;
    executor.shutdownNow();
  }
}
