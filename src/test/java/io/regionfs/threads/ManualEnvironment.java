package io.regionfs.threads;

import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Clocks that the test moves. Timers run in the thread that moves them. Tasks that may wait get
 * real threads, and wait in real time.
 */
public class ManualEnvironment implements Environment {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private record Due(long at, long number, Runnable task) {}

  private final Environment threads = SystemEnvironment.ofProcess();
  private final Random random = new Random(1);
  private final Queue<Due> timers =
      new PriorityQueue<>(Comparator.comparingLong(Due::at).thenComparingLong(Due::number));
  private final AtomicInteger running = new AtomicInteger();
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
    return () -> cancel(due);
  }

  private synchronized void cancel(Due due) {
    timers.remove(due);
  }

  public synchronized int timers() {
    return timers.size();
  }

  @Override
  public void execute(Runnable task) {
    running.incrementAndGet();
    threads.execute(
        () -> {
          try {
            task.run();
          } finally {
            running.decrementAndGet();
          }
        });
  }

  @Override
  public Lock newLock() {
    return threads.newLock();
  }

  @Override
  public boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException {
    return threads.await(future, most);
  }

  /** Whether no task of {@link #execute} is running. */
  public boolean isIdle() {
    return running.get() == 0;
  }

  /** Lets time pass. Each timer runs when it is due. */
  public void pass(Duration time) {
    long end = nanos + time.toNanos();
    for (Runnable task = next(end); task != null; task = next(end)) {
      task.run();
    }
  }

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
