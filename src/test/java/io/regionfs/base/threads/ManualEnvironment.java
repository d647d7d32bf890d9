package io.regionfs.base.threads;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Clocks that the test moves, for code that runs in real threads and waits in real time. A timer
 * runs when the test's clock reaches it, or after the same real time. So a call that has failed is
 * repeated while the clock stands.
 */
public class ManualEnvironment implements Environment {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private record Due(long at, long number, Runnable task) {}

  private final Environment threads = SystemEnvironment.ofProcess();
  private final Random random = new Random(1);
  private final Queue<Due> timers =
      new PriorityQueue<>(Comparator.comparingLong(Due::at).thenComparingLong(Due::number));

  /** Held while timers run, so that no time passes until they have set the next ones. */
  private final Object firing = new Object();

  private long scheduled;
  private volatile long nanos;
  private volatile Duration dayAhead = Duration.ZERO;

  @Override
  public long nanos() {
    return nanos;
  }

  @Override
  public Instant timeOfDay() {
    return START.plusNanos(nanos).plus(dayAhead);
  }

  /** Lets the time of day be wrong by so much. */
  public void setDayAhead(Duration error) {
    dayAhead = error;
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public synchronized Timer schedule(Duration delay, Runnable task) {
    Due due = new Due(nanos + Math.max(0, delay.toNanos()), ++scheduled, task);
    timers.add(due);
    threads.schedule(delay, () -> runEarly(due));
    return () -> cancel(due);
  }

  private void runEarly(Due due) {
    synchronized (firing) {
      if (cancel(due)) {
        due.task.run();
      }
    }
  }

  @CanIgnoreReturnValue
  private synchronized boolean cancel(Due due) {
    return timers.remove(due);
  }

  public synchronized int timers() {
    return timers.size();
  }

  @Override
  public void execute(Runnable task) {
    threads.execute(task);
  }

  @Override
  public Lock newLock() {
    return threads.newLock();
  }

  @Override
  public ReadWriteLock newReadWriteLock() {
    return threads.newReadWriteLock();
  }

  @Override
  public boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException {
    return threads.await(future, most);
  }

  /** Lets time pass. Each timer runs when it is due. */
  public void pass(Duration time) {
    synchronized (firing) {
      long end = nanos + time.toNanos();
      settle();
      for (Runnable task = next(end); task != null; task = next(end)) {
        task.run();
        settle();
      }
    }
  }

  /** Waits for what timers have left to other threads. */
  protected void settle() {}

  /** As for a process that was stopped: timers run only after all that time. */
  public void jump(Duration time) {
    synchronized (this) {
      nanos += time.toNanos();
    }
    pass(Duration.ZERO);
  }

  private synchronized @Nullable Runnable next(long end) {
    Due first = timers.peek();
    boolean due = first != null && first.at <= end;
    nanos = Math.max(nanos, first != null && due ? first.at : end);
    return due ? timers.remove().task : null;
  }
}
