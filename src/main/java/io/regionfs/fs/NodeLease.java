package io.regionfs.fs;

import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * What a node knows of its own lease, under which it has its locks.
 *
 * @param held whether others cannot have got its locks
 * @param lost how often it has lost the lease; changes before {@code held} is true again
 * @param lostBeforeJoin the same, but it changes only when the node has joined again
 */
public record NodeLease(BooleanSupplier held, LongSupplier lost, LongSupplier lostBeforeJoin) {
  private static final Duration PAUSE = Duration.ofMillis(10);
  private static final int MOST_PAUSES = 100;

  /**
   * Waits while the node joins again, and returns {@link #lostBeforeJoin}. Waits a second at most,
   * and keeps an interrupt: the caller's next call to the service decides when to give up.
   */
  long awaitJoin(Environment environment) {
    try {
      for (int i = 0; i < MOST_PAUSES && lostBeforeJoin.getAsLong() != lost.getAsLong(); i++) {
        environment.sleep(PAUSE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return lostBeforeJoin.getAsLong();
  }
}
