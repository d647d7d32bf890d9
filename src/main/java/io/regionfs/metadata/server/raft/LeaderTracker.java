package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.PeerId;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import java.util.function.Consumer;

/** Keeps who leads, as far as this replica knows. Changed by one thread at a time, read by many. */
final class LeaderTracker {
  private static final int OVERDUE_TIMEOUTS = 5;

  private final RaftOptions options;
  private final String ownAddress;
  private volatile Leadership known = new Leadership(false, 0, "");
  private volatile int leaderId;
  private volatile long changedAt = System.nanoTime();
  private volatile Consumer<Leadership> listener = leadership -> {};

  LeaderTracker(RaftOptions options) {
    this.options = options;
    this.ownAddress = PeerNames.address(PeerNames.self(options), options);
  }

  Leadership known() {
    return known;
  }

  /** The id of the leader; 0 if none is known. */
  int leaderId() {
    return leaderId;
  }

  /** Whether no leader has been known for longer than elections take. */
  boolean isLeaderOverdue() {
    return leaderId == 0
        && System.nanoTime() - changedAt > OVERDUE_TIMEOUTS * options.electionTimeout().toNanos();
  }

  /** Sets the only listener. */
  void listen(Consumer<Leadership> newListener) {
    listener = newListener;
  }

  void lead(long term) {
    become(options.id(), new Leadership(true, term, ownAddress));
  }

  void follow(PeerId leader, long term) {
    become(PeerNames.id(leader), new Leadership(false, term, PeerNames.address(leader, options)));
  }

  void nobody() {
    become(0, new Leadership(false, known.term(), ""));
  }

  private synchronized void become(int id, Leadership leadership) {
    if (leadership.equals(known)) {
      return;
    }
    changedAt = System.nanoTime();
    leaderId = id;
    known = leadership;
    listener.accept(leadership);
  }
}
