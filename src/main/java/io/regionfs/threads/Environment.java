package io.regionfs.threads;

import java.time.Duration;
import java.time.Instant;
import java.util.random.RandomGenerator;

/**
 * The clocks, timers, randomness and threads of a process. Code that gets them only here can be run
 * by a test that decides what time it is. Safe for use by many threads.
 */
public interface Environment {
  /** Nanoseconds since some moment. Unlike the time of day, this clock never jumps. */
  long nanos();

  Instant timeOfDay();

  /** For the calling thread. Not for secrets. */
  RandomGenerator random();

  /** Runs a task after this time. The task must not wait. */
  Timer schedule(Duration delay, Runnable task);

  /** Runs a task that may wait, in another thread. */
  void execute(Runnable task);

  /** A task that is scheduled. */
  interface Timer {
    /** Has no effect once the task has begun. */
    void cancel();
  }
}
