package io.regionfs.simulation;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/** A reentrant lock whose waiters give up their turn. It does nothing once its process is dead. */
final class SimulatedLock implements Lock {
  /** So often a thread loses the processor just before it takes the lock. */
  private static final int PREEMPTED_ONE_IN = 8;

  private final Scheduler scheduler;
  private final SimulatedProcess process;
  private final List<Scheduler.Strand> waiting = new ArrayList<>();
  private @Nullable Thread owner;
  private int holds;

  SimulatedLock(Scheduler scheduler, SimulatedProcess process) {
    this.scheduler = scheduler;
    this.process = process;
  }

  @Override
  public void lock() {
    maybePreempt();
    while (!takeOrQueue()) {
      scheduler.currentStrand().block(Long.MAX_VALUE);
    }
  }

  private void maybePreempt() {
    if (!process.isDead() && holds == 0 && process.random().nextInt(PREEMPTED_ONE_IN) == 0) {
      scheduler.currentStrand().block(process.random().nextInt(300_000));
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    var _ = tryLock(Long.MAX_VALUE, TimeUnit.NANOSECONDS);
  }

  @Override
  public boolean tryLock() {
    if (holds > 0 && !Thread.currentThread().equals(owner)) {
      return process.isDead();
    }
    owner = Thread.currentThread();
    holds++;
    return true;
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    maybePreempt();
    return process.waitUntil(this::takeOrQueue, unit.toNanos(time));
  }

  private boolean takeOrQueue() {
    if (tryLock()) {
      return true;
    }
    waiting.add(scheduler.currentStrand());
    return false;
  }

  @Override
  public void unlock() {
    if (process.isDead()) {
      return;
    }
    if (holds == 0 || !Thread.currentThread().equals(owner)) {
      throw new IllegalMonitorStateException();
    }
    if (--holds == 0) {
      waiting.forEach(Scheduler.Strand::wake);
      waiting.clear();
    }
  }

  @Override
  public Condition newCondition() {
    return new Waiters();
  }

  private final class Waiters implements Condition {
    private final Queue<Scheduler.Strand> unsignalled = new ArrayDeque<>();

    @Override
    public long awaitNanos(long mostNanos) throws InterruptedException {
      Scheduler.Strand self = scheduler.currentStrand();
      long start = process.nanos();
      int held = holds;
      unsignalled.add(self);
      holds = 1;
      unlock();
      try {
        boolean _ = process.waitUntil(() -> !unsignalled.contains(self), mostNanos);
      } finally {
        unsignalled.remove(self);
        lock();
        holds = held;
      }
      return mostNanos - (process.nanos() - start);
    }

    @Override
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    public void await() throws InterruptedException {
      var _ = awaitNanos(Long.MAX_VALUE);
    }

    @Override
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    public boolean await(long time, TimeUnit unit) throws InterruptedException {
      return awaitNanos(unit.toNanos(time)) > 0;
    }

    @Override
    public void awaitUninterruptibly() {
      throw new UnsupportedOperationException("every wait can be ended");
    }

    @Override
    public boolean awaitUntil(Date deadline) {
      throw new UnsupportedOperationException("no wait depends on the time of day");
    }

    @Override
    public void signal() {
      Scheduler.Strand first = unsignalled.poll();
      if (first != null) {
        first.wake();
      }
    }

    @Override
    public void signalAll() {
      while (!unsignalled.isEmpty()) {
        signal();
      }
    }
  }
}
