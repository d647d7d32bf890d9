package io.regionfs.metadata.server.leases;

import io.regionfs.base.threads.ClockDrift;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tracks, for one term, which node has to drop which inodes, and which changes wait for that.
 * {@link CacheLeases} explains why this is correct. Times are nanoseconds of the clock of leases.
 *
 * <pre>
 * A lease on an inode:
 *   granted → owed      the inode changes, or a command or a full table needs the lease gone
 *   granted → (gone)    a command of the node says that it has dropped the inode
 *   owed    → (gone)    the node has answered the recall
 *
 * A change:
 *   applied → pending   a node owes one of its inodes, or it builds on a pending change
 *   pending → (visible) each of these nodes has answered, has dropped the inode by itself or has
 *                       lost its cache lease, and each of these changes is visible
 * </pre>
 */
final class RecallTracker {
  private static final int EVICTED_AT_ONCE = 1000;

  private final GrantTable grants;
  private final long cacheLeaseNanos;

  private final Consumer<LeaseHolder> caller;

  /** The last pending change of each inode. It ends after the earlier ones. */
  private final Map<Long, PendingChange> latest = new HashMap<>();

  private final Map<Integer, LeaseHolder> byNode = new HashMap<>();

  private final Map<Integer, LeaseHolder> byNumber = new HashMap<>();

  private int pendingChanges;

  private int lastNumber;

  private int evicted;

  /** Whether the table may have leases of holders that are gone. */
  private boolean hasLeftovers;

  private @Nullable PendingChange earlierTerms;

  /**
   * @param caller is told whenever a holder gets a further debt
   */
  RecallTracker(GrantTable grants, Duration cacheLease, Consumer<LeaseHolder> caller) {
    this.grants = grants;
    this.cacheLeaseNanos = ClockDrift.atMost(cacheLease.toNanos());

    this.caller = caller;
  }

  /**
   * Begins the term. Each of these nodes may have leases of earlier terms on any inode. Called
   * once, before all other methods.
   */
  void start(Collection<Integer> living, long now) {
    PendingChange all = new PendingChange(List.of());
    for (int node : living) {
      LeaseHolder holder = newHolder(node, now);
      holder.oweEarlierTerms(all, now + cacheLeaseNanos);
    }
    if (all.isWaiting()) {
      pendingChanges++;
      earlierTerms = all;
      byNumber.values().forEach(caller);
    }
  }

  private LeaseHolder newHolder(int node, long now) {
    LeaseHolder holder = new LeaseHolder(++lastNumber, node, now + cacheLeaseNanos);
    byNumber.put(holder.number(), holder);
    byNode.put(node, holder);
    return holder;
  }

  /**
   * What all answers wait for at the start of a term; null when no node can have leases of earlier
   * terms any more.
   */
  @Nullable PendingChange earlierTerms() {
    return earlierTerms;
  }

  /** The pending change that a query about this inode waits for, or null. */
  @Nullable PendingChange holdOn(long inode) {
    return latest.get(inode);
  }

  int pendingChanges() {
    return pendingChanges;
  }

  boolean holdsNone() {
    return latest.isEmpty();
  }

  /** The holder that stands for this node, or null if the node may not be granted leases. */
  @Nullable LeaseHolder grantee(int node, long now) {
    LeaseHolder holder = byNode.get(node);
    return holder == null || holder.isOver(now) ? null : holder;
  }

  /** Whether another node has a lease on the inode. */
  boolean isLeasedToOthers(long inode, int node) {
    LeaseHolder holder = byNode.get(node);
    return grants.hasOther(inode, holder == null ? 0 : holder.number());
  }

  /** The nodes that have a lease on the inode. */
  List<Integer> leasedTo(long inode) {
    return otherHolders(inode, 0).stream().map(LeaseHolder::node).toList();
  }

  /** Those that have a lease on the inode, except this node. */
  List<LeaseHolder> otherHolders(long inode, int node) {
    List<LeaseHolder> holders = new ArrayList<>();
    for (int number : grants.holders(inode)) {
      LeaseHolder holder = byNumber.get(number);
      if (holder != null && holder.node() != node) {
        holders.add(holder);
      }
    }
    return holders;
  }

  /** Whether it has a lease on this single inode, and not only on its range. */
  boolean holds(LeaseHolder holder, long inode) {
    return grants.contains(inode, holder.number());
  }

  /** The node has dropped the directory by itself, perhaps while a recall was on its way. */
  void onDropped(int node, long directory) {
    LeaseHolder holder = byNode.get(node);
    if (holder != null) {
      grants.remove(directory, holder.number());
      complete(release(holder.stopWaitingFor(directory)));
    }
  }

  /**
   * Called when a command was applied.
   *
   * @param sender the request with the command. Its node gets no recall of what it has dropped.
   * @return what the command's reply waits for
   */
  @Nullable PendingChange changed(
      CommandDescription command, Reply reply, List<Long> inodes, Request sender, long now) {

    if (grants.size() == 0 && pendingChanges == 0) {
      return null;
    }
    PendingChange hold = new PendingChange(inodes);
    for (long inode : inodes) {
      recall(inode, hold, sender, now);
    }
    build(hold, command, reply);
    return keep(hold);
  }

  /**
   * Recalls files before a command is proposed.
   *
   * @param sender the request with the command. Its node gets no recall of what it has dropped.
   * @return what ends when no node can open the files under a lease any more
   */
  @Nullable PendingChange recallAhead(List<Long> files, Request sender, long now) {
    if (files.isEmpty() || (grants.size() == 0 && pendingChanges == 0)) {
      return null;
    }
    PendingChange hold = new PendingChange(files);
    for (long file : files) {
      recall(file, hold, sender, now);
    }
    followEarlier(hold);
    return keep(hold);
  }

  /** For each member that has not answered a recall of some of these files: those files. */
  Map<Integer, List<Long>> unanswered(List<Long> files) {
    Map<Integer, List<Long>> found = new HashMap<>();
    for (LeaseHolder holder : byNode.values()) {
      List<Long> owed = holder.owes() ? files.stream().filter(holder::owes).toList() : List.of();
      if (!owed.isEmpty()) {
        found.put(holder.node(), owed);
      }
    }
    return found;
  }

  /**
   * Returns what the reply waits for if the command had been applied before and its reply was found
   * in the state.
   */
  @Nullable PendingChange repeated(CommandDescription command, Reply reply) {
    if (pendingChanges == 0) {
      return null;
    }
    PendingChange hold = new PendingChange(List.of());
    build(hold, command, reply);
    return keep(hold);
  }

  private void recall(long inode, PendingChange hold, Request sender, long now) {
    for (int number : grants.take(inode)) {
      LeaseHolder holder = byNumber.get(number);
      if (holder != null
          && !(holder.node() == sender.getNode() && sender.getForgottenList().contains(inode))) {
        holder.owe(inode, hold, now);

        caller.accept(holder);
      }
    }
  }

  /**
   * Makes the new change wait for each earlier change that its command built on or that its reply
   * could reveal. A refusal may reveal the inode behind any name, and a rename between directories
   * where these are in the tree.
   */
  private void build(PendingChange hold, CommandDescription command, Reply reply) {
    followEarlier(hold);
    if (reply.getErrno() != 0 || command.crossesDirectories()) {
      latest.values().forEach(hold::follow);
    } else if (!command.is(Trait.SHOWS_NOTHING)) {
      follow(hold, command.inodes());
    }
  }

  /** Makes the new change wait for the earlier ones of its own inodes. */
  private void followEarlier(PendingChange hold) {
    PendingChange all = earlierTerms;
    if (all != null) {
      hold.follow(all);
    }
    follow(hold, hold.inodes());
  }

  private void follow(PendingChange hold, List<Long> inodes) {
    for (long inode : inodes) {
      PendingChange earlier = latest.get(inode);
      if (earlier != null) {
        hold.follow(earlier);
      }
    }
  }

  private @Nullable PendingChange keep(PendingChange hold) {
    if (!hold.isWaiting()) {
      return null;
    }
    pendingChanges++;
    hold.inodes().forEach(inode -> latest.put(inode, hold));
    return hold;
  }

  /** The node has joined. It has no leases of earlier terms. */
  void joined(int node, long now) {
    LeaseHolder holder = byNode.get(node);
    if (holder == null) {
      holder = newHolder(node, now);
    }
    holder.extendTo(now + cacheLeaseNanos);
    complete(release(holder.forgotEarlierTerms()));
  }

  /**
   * Extends the node's cache lease. False, and not extended, if the node has owed the answer to a
   * recall for more than half a lease: otherwise a change could wait forever.
   */
  boolean extend(int node, long now) {
    LeaseHolder holder = byNode.get(node);
    if (holder == null) {
      return true;
    }
    if (holder.owesSinceBefore(now - cacheLeaseNanos / 2)) {
      return false;
    }
    holder.extendTo(now + cacheLeaseNanos);
    return true;
  }

  /** The node has reported that it leaves and that its cache is gone. */
  void left(int node, long now) {
    LeaseHolder holder = byNode.get(node);
    if (holder != null) {
      holder.leave();
    }
    tick(now);
  }

  /** The node's membership has ended. */
  void ended(int node) {
    LeaseHolder holder = byNode.remove(node);
    if (holder != null) {
      holder.end();
    }
  }

  /** Whether the holder owes an answer that still matters. */
  boolean isToBeCalled(LeaseHolder holder) {
    return holder.owes() && byNumber.containsKey(holder.number());
  }

  /** The holder has answered its {@link LeaseHolder#nextRecall}. */
  void answered(LeaseHolder holder, long now) {
    complete(release(holder.answered(now)));
  }

  /** Whether a later {@link #tick} has something to do. */
  boolean waitsForTime() {
    boolean hasEndedHolders = byNumber.size() > byNode.size();
    return pendingChanges > 0 || grants.isNearlyFull() || hasEndedHolders;
  }

  /** Stops waiting for caches whose lease has expired. */
  void tick(long now) {
    List<PendingChange> over = new ArrayList<>();
    for (LeaseHolder holder : List.copyOf(byNumber.values())) {
      over.addAll(release(holder.stopWaiting(now)));
      if (holder.isEnded() && holder.isOver(now)) {
        byNumber.remove(holder.number());
        hasLeftovers = true;
        grants.removeFromRanges(holder.number());
      }
    }
    evict(now);
    complete(over);
  }

  /**
   * Makes room in the table by recalling leases that nobody needs to give up for a change. Later
   * changes of these inodes wait for these recalls too.
   */
  private void evict(long now) {
    if (!grants.isNearlyFull()) {
      return;
    }

    if (hasLeftovers) {
      hasLeftovers = false;
      grants.purge(number -> !byNumber.containsKey(number));
    }
    for (int i = 0; i < EVICTED_AT_ONCE && grants.lacksRoom(); i++) {
      long inode = grants.some(evicted++);
      if (inode != 0) {
        recallUnchanged(inode, now);
      }
    }
  }

  /** Recalls the leases on an inode that has not changed. Later changes wait for the answers. */
  void recallUnchanged(long inode, long now) {
    PendingChange hold = new PendingChange(List.of(inode));
    recall(inode, hold, Request.getDefaultInstance(), now);
    follow(hold, hold.inodes());
    keep(hold);
  }

  /**
   * Recalls leases on inodes that will probably change, so that changes need not call it one by
   * one.
   */
  void recallUnused(LeaseHolder holder, List<Long> inodes, long now) {
    for (long inode : inodes) {
      if (grants.remove(inode, holder.number())) {
        PendingChange hold = new PendingChange(List.of(inode));
        holder.owe(inode, hold, now);
        caller.accept(holder);
        follow(hold, hold.inodes());
        keep(hold);
      }
    }
  }

  /** Has the next change of a file recall it from the node again. False if there is no room. */
  boolean keepAsHolder(int node, long file) {
    LeaseHolder holder = byNode.get(node);
    return holder != null && !grants.isNearlyFull() && grants.add(file, holder.number());
  }

  /**
   * Counts one wait less for each change in the list. Returns the changes that have ended by this,
   * with those that waited only for them.
   */
  private List<PendingChange> release(List<PendingChange> waiting) {
    List<PendingChange> over = new ArrayList<>();
    Deque<PendingChange> next = new ArrayDeque<>(waiting);
    while (!next.isEmpty()) {
      PendingChange hold = next.removeFirst();
      if (hold.release()) {
        over.add(hold);
        pendingChanges--;
        hold.inodes().forEach(inode -> latest.remove(inode, hold));
        if (hold == earlierTerms) {
          earlierTerms = null;
        }
        next.addAll(hold.followers());
      }
    }
    return over;
  }

  private static void complete(List<PendingChange> over) {
    over.forEach(hold -> hold.done().complete(null));
  }

  void checkInvariants() {
    byNode.forEach((node, holder) -> {
      assert !holder.isEnded() && byNumber.get(holder.number()) == holder
          : "node " + node + " gets grants that nobody would recall";
    });
    latest.forEach((inode, hold) -> {
      assert hold.isWaiting() : "inode " + inode + " is held back by a change that has ended";
    });
    boolean awaited = false;
    for (LeaseHolder holder : byNumber.values()) {
      holder.checkInvariants();
      awaited |= holder.isAwaited();
    }
    assert awaited ? pendingChanges > 0 : pendingChanges == 0 && latest.isEmpty()
        : pendingChanges + " changes are pending, and a node is awaited: " + awaited;
  }
}
