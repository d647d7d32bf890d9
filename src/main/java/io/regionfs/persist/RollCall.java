package io.regionfs.persist;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * Removes what killed copiers have left in a mailbox, so that they get no orders. It comes before
 * the transfers, which would delay the answers.
 */
final class RollCall {
  private static final Duration POLL = Duration.ofMillis(10);

  /** A cache lease of a host that has just died delays an answer by up to 2.5 s. */
  private static final Duration PATIENCE = Duration.ofSeconds(3);

  private RollCall() {}

  /** Returns the number of copiers that have not answered. */
  static int take(Mailbox box) throws IOException {
    List<String> calls =
        box.names().stream()
            .filter(name -> name.endsWith(Mailbox.PRESENCE))
            .map(name -> name.replace(Mailbox.PRESENCE, Mailbox.CALL))
            .toList();
    for (String call : calls) {
      boolean unused = box.claim(call);
    }
    Set<String> open = new HashSet<>(calls);
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (!open.isEmpty() && System.nanoTime() - deadline < 0) {
      LockSupport.parkNanos(POLL.toNanos());
      if (open.retainAll(box.names())) {
        deadline = System.nanoTime() + PATIENCE.toNanos(); // many hosts answer one after another
      }
    }
    for (String call : open) {
      box.remove(call.replace(Mailbox.CALL, Mailbox.PRESENCE));
      box.remove(call);
    }
    if (open.size() == calls.size()) {
      box.removeAll();
    }
    return open.size();
  }
}
