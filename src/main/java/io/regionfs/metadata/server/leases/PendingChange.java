package io.regionfs.metadata.server.leases;

import io.regionfs.metadata.server.term.TermEventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A change that was applied but must not be seen yet, because a node may still read the old state
 * from its cache. Until it ends, the reply to its command is held back, and so are queries about
 * its inodes and the changes that build on it.
 */
final class PendingChange {
  /** Completes when no cache can answer with the old state any more. */
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private final List<Long> inodes;
  private final List<PendingChange> followers = new ArrayList<>(1);

  /**
   * The number of nodes that have not dropped the inodes yet, plus the number of earlier changes
   * that this one waits for.
   */
  private int waits;

  PendingChange(List<Long> inodes) {
    this.inodes = inodes;
  }

  List<Long> inodes() {
    return inodes;
  }

  CompletableFuture<Void> done() {
    return done;
  }

  static CompletableFuture<Void> endOf(@Nullable PendingChange change) {
    return change == null ? TermEventLoop.NOW : change.done;
  }

  boolean isWaiting() {
    return waits > 0;
  }

  void waitForNode() {
    waits++;
  }

  /**
   * Lets this change end only after the earlier one. All calls for one change must come before any
   * call for the next.
   */
  void follow(PendingChange earlier) {
    int last = earlier.followers.size() - 1;
    if (last < 0 || earlier.followers.get(last) != this) {
      earlier.followers.add(this);
      waits++;
    }
  }

  /** A node or an earlier change need not be waited for any longer. True if it was the last. */
  boolean release() {
    waits--;
    return waits == 0;
  }

  List<PendingChange> followers() {
    return followers;
  }
}
