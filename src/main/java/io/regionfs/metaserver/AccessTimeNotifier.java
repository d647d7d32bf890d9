package io.regionfs.metaserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.NewAccessTime;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.IntPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the holders of leases of new access times. Nobody waits for these calls. Each node gets one
 * call at a time, which is repeated while the node's cache lease is valid. Safe for use by many
 * threads.
 */
final class AccessTimeNotifier implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AccessTimeNotifier.class);
  private static final Duration ATTEMPT = Duration.ofMillis(500);
  private static final long PAUSE_MILLIS = 200;

  /** So many fit a message. */
  private static final int MOST_AT_ONCE = 500;

  private final long term;
  private final Replica replica;
  private final NodeCalls nodes;
  private final IntPredicate isCaching;

  /** The inodes to tell of, by node. A node has an entry while a thread is calling it. */
  @GuardedBy("this")
  private final Map<Integer, Set<Long>> due = new HashMap<>();

  private final ExecutorService executor =
      Executors.newCachedThreadPool(DaemonThreads.named("atime-notices"));

  /**
   * @param nodes the caller closes it
   * @param isCaching whether the cache lease of a node is valid
   */
  AccessTimeNotifier(long term, Replica replica, NodeCalls nodes, IntPredicate isCaching) {
    this.term = term;
    this.replica = replica;
    this.nodes = nodes;
    this.isCaching = isCaching;
  }

  /** Does not wait. */
  synchronized void tell(int node, long inode) {
    boolean first = !due.containsKey(node);
    due.computeIfAbsent(node, unused -> new LinkedHashSet<>()).add(inode);
    if (first) {
      try {
        executor.execute(() -> tellAll(node));
      } catch (RejectedExecutionException e) {
        LOG.debug("The term is over: node {} drops its cache", node, e);
      }
    }
  }

  private void tellAll(int node) {
    try {
      for (List<Long> some = next(node); !some.isEmpty(); some = next(node)) {
        while (isCaching.test(node) && !call(node, some)) {
          Thread.sleep(PAUSE_MILLIS);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over, so the thread ends
    }
  }

  /** If the list is empty, the node's entry is gone and the thread must stop. */
  private synchronized List<Long> next(int node) {
    Set<Long> inodes = due.get(node);
    if (inodes == null || inodes.isEmpty()) {
      due.remove(node);
      return List.of();
    }
    List<Long> some = inodes.stream().limit(MOST_AT_ONCE).toList();
    some.forEach(inodes::remove);
    return some;
  }

  private boolean call(int node, List<Long> inodes) throws InterruptedException {
    Recall notice =
        replica.read(
            names -> {
              Recall.Builder times = Recall.newBuilder().setTerm(term);
              for (long inode : inodes) {
                NewAccessTime time = ReportedReads.timeOf(names, inode);
                if (time != null) {
                  times.addInodes(inode).addAccessTimes(time);
                }
              }
              return times.build();
            });
    Reply reply = nodes.call(node, Request.newBuilder().setRecall(notice), ATTEMPT);
    return reply != null && reply.getErrno() == 0;
  }

  /** Interrupts the threads and does not wait for their end. */
  @Override
  public void close() {
    executor.shutdownNow();
  }
}
