package io.regionfs.base.threads;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * The clocks, timers, randomness and threads of a process, and its ways to wait. Code that gets
 * them only here can be run by a simulator, which decides what time it is and which thread runs. A
 * monitor is fine, if nothing waits while it is held. Safe for use by many threads.
 */
public interface Environment {
  /** Nanoseconds since some moment. Unlike the time of day, this clock never jumps. */
  long nanos();

  Instant timeOfDay();

  /** The same in milliseconds since 1970, for code that must not allocate. */
  default long timeOfDayMillis() {
    return timeOfDay().toEpochMilli();
  }

  /** How many threads can run at once. Pools are sized by it. */
  default int processors() {
    return Runtime.getRuntime().availableProcessors();
  }

  /** Whether the process is at its limit of threads, and should start none only for speed. */
  default boolean areThreadsScarce() {
    return false;
  }

  /** Good enough for ids that no other host may have. */
  RandomGenerator random();

  /** Runs a task after this time. The task must not wait. */
  Timer schedule(Duration delay, Runnable task);

  /** Runs a task that may wait, in another thread. */
  void execute(Runnable task);

  /** A reentrant lock that may be held while waiting, or whose conditions are waited for. */
  Lock newLock();

  /** As {@link #newLock}, but a thread that takes it again and again lets the others have turns. */
  default Lock newFairLock() {
    return newLock();
  }

  /** As an unfair {@link java.util.concurrent.locks.ReentrantReadWriteLock}. */
  ReadWriteLock newReadWriteLock();

  /** Returns whether the future has completed within this time, normally or not. */
  boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException;

  default void await(CompletableFuture<?> future) throws InterruptedException {
    var _ = await(future, Duration.ofNanos(Long.MAX_VALUE));
  }

  /** As {@link #await}. An interrupt stays set, and does not end the wait. */
  default boolean awaitUninterruptibly(CompletableFuture<?> future, long mostNanos) {
    long deadline = nanos() + mostNanos;
    try {
      return await(future, Duration.ofNanos(mostNanos));
    } catch (InterruptedException e) {
      boolean completed = awaitUninterruptibly(future, deadline - nanos());
      Thread.currentThread().interrupt();
      return completed;
    }
  }

  default void sleep(Duration time) throws InterruptedException {
    var _ = await(new CompletableFuture<>(), time);
  }

  /** As {@link #sleep(Duration)}, but an interrupt is cleared and thrown as this failure. */
  default void sleep(Duration time, Function<InterruptedException, RuntimeException> failure) {
    try {
      sleep(time);
    } catch (InterruptedException e) {
      throw failure.apply(e);
    }
  }

  /** Gives the future this value after this time, unless it is complete by then. Returns it. */
  default <T> CompletableFuture<T> completeAfter(
      CompletableFuture<T> future, Duration delay, T value) {
    if (!future.isDone()) {
      Timer timer = schedule(delay, () -> future.complete(value));
      var _ = future.whenComplete((result, failure) -> timer.cancel());
    }
    return future;
  }

  /**
   * Has a simulator run these assertions whenever an event of this process has ended, or one of its
   * threads begins to wait. No other thread runs then, so they take no lock. They must change
   * nothing. A real process never runs them.
   */
  default void checkAfterEachEvent(Runnable invariants) {}

  /** A task that is scheduled. */
  interface Timer {
    /** Has no effect once the task has begun. */
    void cancel();
  }
}
