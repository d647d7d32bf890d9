package io.regionfs.client.structures;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Decides when to look again for a change. The pauses grow with the time that has passed. So a
 * quick change is noticed quickly, and a long wait costs the home little.
 */
public final class ChangePolling {
  private static final long SHORTEST_NANOS = TimeUnit.MICROSECONDS.toNanos(10);
  private static final long LONGEST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final int PART_OF_WAIT = 8;

  private final long start = System.nanoTime();
  private final long limit;

  public ChangePolling(Duration timeout) {
    this.limit = TimeUnit.NANOSECONDS.convert(timeout);
  }

  public long nanosWaited() {
    return System.nanoTime() - start;
  }

  /** Not positive if the time is over. */
  public long nanosLeft() {
    return Math.max(0, limit) - nanosWaited();
  }

  /** Pauses, or returns false if the time is over. */
  public boolean pause() throws InterruptedException {
    long waited = nanosWaited();
    if (waited >= limit) {
      return false;
    }
    long pause = Math.max(SHORTEST_NANOS, Math.min(LONGEST_NANOS, waited / PART_OF_WAIT));
    LockSupport.parkNanos(Math.min(pause, limit - waited));
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return true;
  }
}
