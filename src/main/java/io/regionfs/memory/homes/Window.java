package io.regionfs.memory.homes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;

/**
 * Limits what is in flight on a connection. Further threads wait here, in the order of their
 * arrival, and their deadlines begin when they are let in. So a deadline measures the peer, and not
 * the number of this host's threads. Safe for use by many threads.
 */
final class Window {
  private record Waiter(int places, CompletableFuture<Void> admitted) {}

  private final Environment environment;
  private final int allPlaces;

  @GuardedBy("this")
  private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();

  @GuardedBy("this")
  private int free;

  @GuardedBy("this")
  private long answers;

  Window(Environment environment, int places) {
    this.environment = environment;
    this.allPlaces = places;
    this.free = places;
  }

  synchronized boolean isEmpty() {
    return free == allPlaces;
  }

  /** Takes places if nobody has to wait for that. */
  synchronized boolean tryEnter(int places) {
    if (free < places || !waiters.isEmpty()) {
      return false;
    }
    free -= places;
    return true;
  }

  /** Waits for places. Returns false if the peer has answered nobody for so long. */
  boolean enter(int places, Duration silence) throws InterruptedException {
    Waiter waiter = new Waiter(places, new CompletableFuture<>());
    synchronized (this) {
      waiters.add(waiter);
      admit();
    }
    boolean entered = false;
    try {
      long before;
      do {
        before = answers();
        entered = environment.await(waiter.admitted, silence);
      } while (!entered && answers() != before);
      return entered;
    } finally {
      if (!entered) {
        cancel(waiter);
      }
    }
  }

  private synchronized long answers() {
    return answers;
  }

  private synchronized void cancel(Waiter waiter) {
    leave(waiters.remove(waiter) ? 0 : waiter.places, false);
  }

  synchronized void leave(int places, boolean answered) {
    free += places;
    answers += answered ? 1 : 0;
    admit();
  }

  @GuardedBy("this")
  private void admit() {
    while (!waiters.isEmpty() && waiters.element().places <= free) {
      Waiter first = waiters.remove();
      free -= first.places;
      first.admitted.complete(null);
    }
  }
}
