package io.regionfs.metaserver;

import io.regionfs.proto.Recall;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends recalls to nodes. Each node has one thread and one call at a time, which contains all
 * recalls that are due. The call is repeated until the node answers. The files that the answer
 * lists as open are opened for the node before anything learns of the answer.
 */
final class Recaller implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Recaller.class);
  private static final Duration ATTEMPT = Duration.ofMillis(500);
  private static final long FIRST_PAUSE_MILLIS = 10;
  private static final long LONGEST_PAUSE_MILLIS = 200;

  private final long term;
  private final RecallTracker recalls;
  private final NodeCalls nodes;
  private final ProxyOpens opens;
  private final LongSupplier clock;
  private final ServiceMetrics metrics;
  private final ExecutorService executor =
      Executors.newCachedThreadPool(DaemonThreads.numbered("recall"));

  private volatile Consumer<List<RecentOpen>> recentOpens = opens -> {};

  Recaller(
      long term,
      RecallTracker recalls,
      NodeCalls nodes,
      ProxyOpens opens,
      LongSupplier clock,
      ServiceMetrics metrics) {
    this.metrics = metrics;
    this.term = term;
    this.recalls = recalls;
    this.nodes = nodes;
    this.opens = opens;
    this.clock = clock;
  }

  /** Sets who hears of the opens that answers list, before anything learns of the answer. */
  void onRecentOpens(Consumer<List<RecentOpen>> listener) {
    recentOpens = listener;
  }

  /** Starts the thread for a holder that has none yet, see {@link LeaseHolder#startCalling}. */
  void start(LeaseHolder holder) {
    try {
      executor.execute(() -> recallAll(holder));
    } catch (RejectedExecutionException e) {
      LOG.debug("The term is over: nothing is recalled from node {}", holder.node(), e);
    }
  }

  private void recallAll(LeaseHolder holder) {
    try {
      long pause = FIRST_PAUSE_MILLIS;
      List<Long> inodes = recalls.nextRecall(holder);
      while (inodes != null) {
        long start = System.nanoTime();
        if (recall(holder.node(), inodes)) {
          metrics.recalled(start);
          pause = FIRST_PAUSE_MILLIS;
          recalls.answered(holder, clock.getAsLong());
        } else {
          TimeUnit.MILLISECONDS.sleep(pause);
          pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS);
        }
        inodes = recalls.nextRecall(holder);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over, so the thread ends
    }
  }

  private boolean recall(int node, List<Long> inodes) throws InterruptedException {
    Recall recall =
        Recall.newBuilder().setTerm(term).addAllInodes(inodes).setAll(inodes.isEmpty()).build();
    @Nullable Reply reply = nodes.call(node, Request.newBuilder().setRecall(recall), ATTEMPT);
    if (reply == null) {
      return false;
    }
    if (reply.getErrno() != 0) {
      LOG.warn("Node {} refuses a recall: {}", node, reply.getDetail());
      return false;
    }
    opens.open(node, reply.getLeasedOpensList());
    recentOpens.accept(reply.getRecentOpensList());
    return true;
  }

  /** Interrupts the threads and does not wait for their end. */
  @Override
  public void close() {
    executor.shutdownNow();
  }
}
