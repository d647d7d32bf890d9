package io.regionfs.metadata.server.leases;

import io.regionfs.metadata.server.term.NodeCalls;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What the leader knows about a node's cache: how long the node may answer from it, and which
 * recalls the node has not answered yet. Times are nanoseconds of the clock of leases.
 */
final class LeaseHolder {

  private final int number;
  private final int node;

  /**
   * Recalls without an answer, oldest first. The first {@link #sending} of them are in the call in
   * progress.
   */
  private final Deque<Debt> deferred = new ArrayDeque<>();

  /** How often each inode occurs in {@link #deferred}. */
  private final Map<Long, Integer> owed = new HashMap<>();

  private int sending;

  /** Whether the node has not answered the recall of its grants of earlier terms. */
  private boolean owesAll;

  /**
   * The change that waits until the node has dropped its grants of earlier terms; null when it does
   * not wait any longer.
   */
  private @Nullable PendingChange earlierTerms;

  private long earlierTermsEnd;
  private boolean sendingAll;
  private long cacheEnd;
  private long owesSince;
  private boolean ended;

  /**
   * An inode that the node has to drop, and the change that waits for it. The change is null when
   * it does not wait any longer.
   */
  private static final class Debt {
    private final long inode;
    private @Nullable PendingChange hold;

    Debt(long inode, @Nullable PendingChange hold) {
      this.inode = inode;
      this.hold = hold;
    }
  }

  /**
   * @param number distinguishes this membership of the node from its earlier ones
   */
  LeaseHolder(int number, int node, long cacheEnd) {
    this.number = number;
    this.node = node;
    this.cacheEnd = cacheEnd;
  }

  int number() {
    return number;
  }

  int node() {
    return node;
  }

  /**
   * Whether the cache lease has expired. The node then reads nothing from its cache until the lease
   * is extended.
   */
  boolean isOver(long now) {
    return cacheEnd <= now;
  }

  void extendTo(long end) {
    cacheEnd = Math.max(cacheEnd, end);
  }

  /** The node's membership has ended. It gets no more grants and its lease is not extended. */
  void end() {
    ended = true;
  }

  /** The node has reported that it leaves and that its cache is gone. */
  void leave() {
    cacheEnd = Long.MIN_VALUE;
  }

  boolean isEnded() {
    return ended;
  }

  /** Whether a recall has gone without an answer since before this time. */
  boolean owesSinceBefore(long instant) {
    return !deferred.isEmpty() && owesSince < instant;
  }

  /**
   * The node has to drop the inode. The change waits for this only if the node's cache lease has
   * not expired.
   */
  void owe(long inode, PendingChange hold, long now) {
    if (deferred.isEmpty()) {
      owesSince = now;
    }
    owed.merge(inode, 1, Integer::sum);
    if (isOver(now)) {
      deferred.addLast(new Debt(inode, null));
    } else {
      hold.waitForNode();
      deferred.addLast(new Debt(inode, hold));
    }
  }

  /**
   * The node has to drop all its grants of earlier terms. The change waits for this until the given
   * time at most.
   */
  void oweEarlierTerms(PendingChange hold, long end) {
    hold.waitForNode();
    owesAll = true;
    earlierTerms = hold;
    earlierTermsEnd = end;
  }

  boolean owes() {
    return owesAll || !deferred.isEmpty();
  }

  /** Whether the node has not answered a recall that includes this inode. */
  boolean owes(long inode) {
    return owesAll || owed.containsKey(inode);
  }

  /** Returns the inodes for the next recall. An empty list recalls all grants of earlier terms. */
  List<Long> nextRecall() {
    sendingAll = owesAll;
    if (sendingAll) {
      return List.of();
    }
    sending = Math.min(deferred.size(), NodeCalls.MOST_RECALLED);
    return deferred.stream().limit(sending).map(debt -> debt.inode).distinct().toList();
  }

  /**
   * The node has answered the last recall. Returns the changes that waited for it, once for each
   * inode.
   */
  List<PendingChange> answered(long now) {
    if (sendingAll) {
      return forgotEarlierTerms();
    }
    List<PendingChange> waiting = new ArrayList<>();
    for (int i = 0; i < sending; i++) {
      Debt debt = deferred.removeFirst();
      owed.computeIfPresent(debt.inode, (inode, count) -> count == 1 ? null : count - 1);
      if (debt.hold != null) {
        waiting.add(debt.hold);
      }
    }
    sending = 0;
    owesSince = now;
    return waiting;
  }

  /**
   * The node has dropped its grants of earlier terms: it has answered the recall, or joined in this
   * term.
   */
  List<PendingChange> forgotEarlierTerms() {
    owesAll = false;
    return stopWaitingForEarlierTerms();
  }

  private List<PendingChange> stopWaitingForEarlierTerms() {
    PendingChange waiting = earlierTerms;
    earlierTerms = null;
    return waiting == null ? List.of() : List.of(waiting);
  }

  /**
   * Returns the changes that need not wait for this node any longer, once for each inode. Recalls
   * are still sent until the node answers, because the answer tells which files it has open.
   */
  List<PendingChange> stopWaiting(long now) {
    List<PendingChange> waiting = new ArrayList<>();
    if (earlierTerms != null && earlierTermsEnd <= now) {
      waiting.addAll(stopWaitingForEarlierTerms());
    }
    if (isOver(now)) {
      deferred.stream().map(debt -> debt.hold).filter(Objects::nonNull).forEach(waiting::add);
      deferred.forEach(debt -> debt.hold = null);
    }
    return waiting;
  }

  /** Returns the changes that have waited for the node to drop this inode. The recall goes on. */
  List<PendingChange> stopWaitingFor(long inode) {
    List<PendingChange> waiting = new ArrayList<>();
    if (!owed.containsKey(inode)) {
      return waiting;
    }
    for (Debt debt : deferred) {
      if (debt.inode == inode && debt.hold != null) {
        waiting.add(debt.hold);
        debt.hold = null;
      }
    }
    return waiting;
  }

  /** Whether a change waits for this node. */
  boolean isAwaited() {
    return earlierTerms != null
        || (!deferred.isEmpty() && deferred.stream().anyMatch(debt -> debt.hold != null));
  }

  void checkInvariants() {
    int counted = 0;
    for (int count : owed.values()) {
      counted += count;
    }
    assert counted == deferred.size() && sending <= counted
        : "the recalls of node " + node + " are miscounted";
    assert earlierTerms == null || owesAll : "node " + node + " is awaited, but not called";
    for (Debt debt : deferred) {
      assert debt.hold == null || debt.hold.isWaiting()
          : "a change of inode "
              + debt.inode
              + " is visible before node "
              + node
              + " has dropped it";
    }
  }
}
