package io.regionfs.memory.replication;

import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Makes work in the background pause for a third of the time. A program that shares a link or a
 * processor with it gets half while it runs, and so keeps two thirds. Used by one thread.
 */
final class Throttle {
  /** A piece that took much longer was waiting, not working. */
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private final Environment environment;
  private long since;

  Throttle(Environment environment) {
    this.environment = environment;
    this.since = environment.nanos();
  }

  /** To be called between two pieces of work. */
  void pauseIf(boolean wanted) {
    if (wanted) {
      pause(Duration.ofNanos(Math.min((environment.nanos() - since) / 2, LONGEST_PAUSE_NANOS)));
    }
    since = environment.nanos();
  }

  /** An interrupt ends the pause, and stays set. */
  void pause(Duration time) {
    try {
      environment.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
