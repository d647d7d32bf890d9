package io.regionfs.metadata.server.leases;

import io.regionfs.base.threads.Backoff;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.NewAccessTime;
import io.regionfs.proto.Recall;
import io.regionfs.proto.RecentOpen;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the leader has to tell one node. One call is under way at a time, and carries all that is
 * due.
 *
 * <table>
 *   <caption>How long something is due</caption>
 *   <tr><td>the recall of leases<td>until the node has answered it
 *   <tr><td>new access times<td>until the node has answered, or its cache lease has ended
 *   <tr><td>the recall of delegated directories<td>for one call: {@code DelegationRecalls} asks again
 * </table>
 *
 * <pre>
 * (made)  → due       something is added
 * due     → calling   at the end of that event, if anything is still due
 * due     → (gone)    otherwise
 * calling → due       the node has answered
 * calling → pausing   it has not
 * pausing → due       after a time that grows with each failure
 * </pre>
 */
final class Outbox {
  private static final Logger LOG = LoggerFactory.getLogger(Outbox.class);
  private static final Duration ATTEMPT = Duration.ofMillis(500);
  private static final Backoff BACKOFF = Backoff.ofMillis(10, 200);

  /** So many fit a message. */
  private static final int MOST_TIMES = 500;

  /**
   * What the outboxes of a term share.
   *
   * @param recentOpens hears of the opens that answers list
   */
  record Context(
      TermEventLoop term,
      NodeCalls nodes,
      RecallTracker recalls,
      UnloggedOpens opens,
      Consumer<List<RecentOpen>> recentOpens,
      ServiceMetrics metrics) {}

  private final int node;
  private final Context context;
  private final Runnable gone;

  /** The node has two if its last membership has ended a moment ago. */
  private final Set<LeaseHolder> holders = new LinkedHashSet<>();

  /** For each: whether another node needs it. */
  private final Map<Long, Boolean> directories = new LinkedHashMap<>();

  private final Set<Long> accessed = new LinkedHashSet<>();
  private boolean sentTimesLast;
  private int failures;

  /**
   * @param gone runs when nothing is due any more; nothing may be added then
   */
  Outbox(int node, Context context, Runnable gone) {
    this.node = node;
    this.context = context;
    this.gone = gone;
    context.term.execute(this::send);
  }

  void recallLeases(LeaseHolder holder) {
    holders.add(holder);
  }

  void recallDirectories(List<Long> delegated, boolean forOthers) {
    delegated.forEach(directory -> directories.merge(directory, forOthers, Boolean::logicalOr));
  }

  void tellOfAccess(long inode) {
    accessed.add(inode);
  }

  /** A node takes a message with access times for nothing else, so the two kinds take turns. */
  private void send() {
    if (!accessed.isEmpty() && context.recalls.grantee(node, context.term.now()) == null) {
      accessed.clear();
    }
    holders.removeIf(holder -> !context.recalls.isToBeCalled(holder));
    boolean recalls = !holders.isEmpty() || !directories.isEmpty();
    if (!recalls && accessed.isEmpty()) {
      gone.run();
      return;
    }
    Recall.Builder message = Recall.newBuilder().setTerm(context.term.number());
    sentTimesLast = !accessed.isEmpty() && !(recalls && sentTimesLast);
    var _ =
        TermEventLoop.attempt(() -> sentTimesLast ? sendTimes(message) : sendRecalls(message))
            .whenComplete(this::onOutcome);
  }

  private CompletableFuture<Boolean> sendTimes(Recall.Builder message) {
    List<Long> inodes = accessed.stream().limit(MOST_TIMES).toList();
    for (long inode : inodes) {
      accessed.remove(inode);
      NewAccessTime time = ReportedReads.timeOf(context.term.names(), inode);
      if (time != null) {
        message.addInodes(inode).addAccessTimes(time);
      }
    }
    return call(message)
        .thenApply(answer -> {
          accessed.addAll(answer.isPresent() ? List.of() : inodes);
          return answer.isPresent();
        });
  }

  private CompletableFuture<Boolean> sendRecalls(Recall.Builder message) {
    addDirectories(message);
    if (holders.isEmpty()) {
      return call(message).thenApply(Optional::isPresent);
    }
    LeaseHolder holder = holders.iterator().next();
    holders.remove(holder);
    holders.add(holder); // the other one is next
    List<Long> inodes = holder.nextRecall();
    long start = context.term.now();
    addInodes(message, inodes);
    return call(message.setAll(inodes.isEmpty()))
        .thenApply(answer -> {
          answer.ifPresent(reply -> onLeasesDropped(holder, reply, start));
          return answer.isPresent();
        });
  }

  private void addInodes(Recall.Builder message, List<Long> inodes) {
    Map<Boolean, List<Long>> byLack =
        inodes.stream().collect(Collectors.partitioningBy(context.term.names()::lacksStores));
    message.addAllInodes(byLack.getOrDefault(true, List.of()));
    message.setLackingStores(message.getInodesCount());
    message.addAllInodes(byLack.getOrDefault(false, List.of()));
  }

  /** One message says of all its directories whether others need them. */
  private void addDirectories(Recall.Builder message) {
    boolean forOthers = directories.containsValue(true);
    Iterator<Map.Entry<Long, Boolean>> due = directories.entrySet().iterator();
    while (due.hasNext() && message.getDelegatedCount() < NodeCalls.MOST_RECALLED) {
      Map.Entry<Long, Boolean> directory = due.next();
      if (directory.getValue() == forOthers) {
        message.addDelegated(directory.getKey()).setForOthers(forOthers);
        due.remove();
      }
    }
  }

  private void onLeasesDropped(LeaseHolder holder, Reply answer, long start) {
    context.opens.onClaimed(node, answer.getLeasedOpensList());
    context.recalls.recallUnused(holder, answer.getUnusedLeasesList(), context.term.now());
    context.recentOpens.accept(answer.getRecentOpensList());
    context.metrics.recalled(start);
    context.recalls.answered(holder, context.term.now());
  }

  /** Empty if the node is silent, or refuses. */
  private CompletableFuture<Optional<Reply>> call(Recall.Builder message) {
    return context
        .nodes
        .call(node, Request.newBuilder().setRecall(message), ATTEMPT)
        .thenApply(answer -> answer.filter(this::isAccepted));
  }

  private boolean isAccepted(Reply answer) {
    if (answer.getErrno() != 0) {
      LOG.warn("Host {} refuses a recall: {}", node, answer.getDetail());
    }
    return answer.getErrno() == 0;
  }

  private void onOutcome(@Nullable Boolean answered, @Nullable Throwable failure) {
    if (failure != null) {
      LOG.error("Could not call host {}", node, failure);
    }
    if (Boolean.TRUE.equals(answered)) {
      failures = 0;
      send();
    } else {
      context.term.schedule(BACKOFF.pause(++failures), this::send);
    }
  }
}
