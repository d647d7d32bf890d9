package io.regionfs.base.threads;

import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.random.RandomGenerator;

/** The clocks and threads of the operating system. Threads end when they have nothing to do. */
public final class SystemEnvironment implements Environment {
  private static final long IDLE_SECONDS = 10;
  private static final int SPARE_THREADS = 32;
  private static final SystemEnvironment OF_PROCESS = new SystemEnvironment();

  private final RandomGenerator random = new SecureRandom();
  private final ScheduledThreadPoolExecutor timers =
      new ScheduledThreadPoolExecutor(1, DaemonThreads.named("timers"));
  private final ThreadPool workers = new ThreadPool(this, "worker", Thread::start);

  private SystemEnvironment() {
    timers.setRemoveOnCancelPolicy(true);
    timers.setKeepAliveTime(IDLE_SECONDS, TimeUnit.SECONDS);
    timers.allowCoreThreadTimeOut(true);
  }

  /** For the code that puts a process together. All other code is given it. */
  public static Environment ofProcess() {
    return OF_PROCESS;
  }

  /** For a daemon: starts the threads with which it goes on at the limit of processes. */
  public static void keepSpareThreads() {
    OF_PROCESS.timers.allowCoreThreadTimeOut(false);
    OF_PROCESS.timers.prestartCoreThread();
    OF_PROCESS.workers.keepSpare(SPARE_THREADS);
  }

  static ThreadPool threads() {
    return OF_PROCESS.workers;
  }

  @Override
  public long nanos() {
    return System.nanoTime();
  }

  @Override
  public Instant timeOfDay() {
    return Instant.now();
  }

  @Override
  public long timeOfDayMillis() {
    return System.currentTimeMillis();
  }

  @Override
  public boolean areThreadsScarce() {
    return workers.lacksSpare();
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public Timer schedule(Duration delay, Runnable task) {
    Future<?> scheduled = timers.schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
    return () -> scheduled.cancel(false);
  }

  @Override
  public void execute(Runnable task) {
    workers.execute(task);
  }

  @Override
  public Lock newLock() {
    return new ReentrantLock();
  }

  @Override
  public Lock newFairLock() {
    return new ReentrantLock(true);
  }

  @Override
  public ReadWriteLock newReadWriteLock() {
    return new ReentrantReadWriteLock();
  }

  @Override
  public boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException {
    try {
      future.get(most.toNanos(), TimeUnit.NANOSECONDS);
      return true;
    } catch (ExecutionException | TimeoutException e) {
      return future.isDone();
    }
  }
}
