package io.regionfs.replication;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Makes work in the background pause for a third of the time. A program that shares a link or a
 * processor with it gets half while it runs, and so keeps two thirds. Used by one thread.
 */
final class Throttle {
  /** A piece that took much longer was waiting, not working. */
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private long since = System.nanoTime();

  /** To be called between two pieces of work. An interrupt ends the pause, and stays set. */
  void pauseIf(boolean wanted) {
    long now = System.nanoTime();
    long end = wanted ? now + Math.min((now - since) / 2, LONGEST_PAUSE_NANOS) : now;
    for (; now - end < 0 && !Thread.currentThread().isInterrupted(); now = System.nanoTime()) {
      LockSupport.parkNanos(end - now);
    }
    since = now;
  }
}
