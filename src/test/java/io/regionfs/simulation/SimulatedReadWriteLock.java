package io.regionfs.simulation;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;

/**
 * Has the rules of an unfair ReentrantReadWriteLock, and so its deadlocks: a new reader queues if
 * the first in the queue is a writer, and a reader cannot become the writer. An event may take it
 * while it is free. It does nothing once its process is dead.
 */
final class SimulatedReadWriteLock implements ReadWriteLock {
  /** So often a thread loses the processor just before it takes the lock. */
  private static final int PREEMPTED_ONE_IN = 8;

  private record Waiter(Scheduler.Strand strand, Side side) {}

  private final Scheduler scheduler;
  private final SimulatedProcess process;
  private final Side read = new Side();
  private final Side write = new Side();
  private final Deque<Waiter> queue = new ArrayDeque<>();

  SimulatedReadWriteLock(Scheduler scheduler, SimulatedProcess process) {
    this.scheduler = scheduler;
    this.process = process;
  }

  @Override
  public Lock readLock() {
    return read;
  }

  @Override
  public Lock writeLock() {
    return write;
  }

  private void wakeFirst() {
    if (!queue.isEmpty()) {
      queue.element().strand.wake();
    }
  }

  private final class Side implements Lock {
    /** One entry for each hold. */
    private final List<Thread> holders = new ArrayList<>(1);

    private boolean isMine() {
      return holders.contains(Thread.currentThread());
    }

    private boolean isAvailable() {
      return write.isMine()
          || (write.holders.isEmpty() && (equals(read) || read.holders.isEmpty()));
    }

    private boolean mayPassQueue() {
      return queue.isEmpty()
          || queue.element().side.equals(read)
          || equals(write)
          || isMine()
          || write.isMine();
    }

    @Override
    public void lock() {
      if (!process.isDead()
          && !scheduler.isInEvent()
          && process.random().nextInt(PREEMPTED_ONE_IN) == 0) {
        scheduler.currentStrand().block(process.random().nextInt(300_000));
      }
      if (tryLock(0, TimeUnit.SECONDS)) {
        return;
      }
      Waiter self = new Waiter(scheduler.currentStrand(), this);
      queue.add(self);
      do {
        self.strand.block(Long.MAX_VALUE);
      } while (!queue.element().equals(self) || !tryLock());
      queue.remove();
      if (equals(read)) {
        wakeFirst();
      }
    }

    @Override
    public boolean tryLock() {
      return process.isDead() || (isAvailable() && holders.add(Thread.currentThread()));
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) {
      if (time > 0) {
        throw new UnsupportedOperationException("no simulated code needs it");
      }
      return (process.isDead() || mayPassQueue()) && tryLock();
    }

    @Override
    public void unlock() {
      if (process.isDead()) {
        return;
      }
      if (!holders.remove(Thread.currentThread())) {
        throw new IllegalMonitorStateException();
      }
      if (holders.isEmpty()) {
        wakeFirst();
      }
    }

    @Override
    public void lockInterruptibly() {
      throw new UnsupportedOperationException("no simulated code needs it");
    }

    @Override
    public Condition newCondition() {
      throw new UnsupportedOperationException("no simulated code needs it");
    }
  }
}
