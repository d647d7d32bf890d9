package io.regionfs.simulation;

import io.micrometer.core.instrument.Timer;
import io.regionfs.base.threads.Environment;
import io.regionfs.client.ResourceCloser;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/** A process with the clock of its host, which can be stopped and killed. */
public final class SimulatedProcess implements Environment {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  /** Two clocks run less than 5 % apart, which the leases allow for. */
  private static final double MOST_DRIFT = 0.024;

  /** What the process holds of the real machine. Closed when the simulation is over. */
  final ResourceCloser lifetimes = new ResourceCloser();

  final String host;
  final long startedAt;

  private final Scheduler scheduler;
  private final Random random;
  private final double speed;
  private final long bootNanos;
  private final List<Runnable> deferred = new ArrayList<>();
  private final List<Runnable> atDeath = new ArrayList<>();
  private final List<Runnable> invariants = new ArrayList<>();
  private int waitsSinceDeath;
  private boolean paused;
  private boolean dead;

  /** The first process after the boot of its host. */
  SimulatedProcess(Scheduler scheduler, String host) {
    this(
        scheduler,
        host,
        1 + MOST_DRIFT * (scheduler.random.nextInt(3) - 1),
        scheduler.random.nextLong(1L << 50));
  }

  private SimulatedProcess(Scheduler scheduler, String host, double speed, long bootNanos) {
    this.scheduler = scheduler;
    this.host = host;
    this.startedAt = scheduler.now();
    this.random = new Random(scheduler.random.nextLong());
    this.speed = speed;
    this.bootNanos = bootNanos;
  }

  /** Another process with the same clock. */
  SimulatedProcess successor() {
    return new SimulatedProcess(scheduler, host, speed, bootNanos);
  }

  /** How long a thread takes to get a processor. */
  static long wakeUpNanos(Scheduler scheduler) {
    Duration most = scheduler.oneIn(50) ? Duration.ofMillis(30) : Duration.ofNanos(200_000);
    return scheduler.someNanos(Duration.ofNanos(2_000), most);
  }

  /** An event of this process, in the time of the simulation. */
  void after(long nanos, Runnable event) {
    scheduler.after(
        nanos,
        () -> {
          if (paused) {
            deferred.add(event);
          } else if (!dead) {
            event.run();
            if (scheduler.isInEvent()) { // otherwise it has only given the turn to a thread
              checkInvariants();
            }
          }
        });
  }

  @Override
  public void checkAfterEachEvent(Runnable assertions) {
    invariants.add(assertions);
  }

  void checkInvariants() {
    if (scheduler.checksInvariants && !dead) {
      try {
        invariants.forEach(Runnable::run);
      } catch (AssertionError e) {
        scheduler.story.fail(new AssertionError("an invariant of " + host + " is broken", e));
      }
    }
  }

  boolean isRunning() {
    return !paused && !dead;
  }

  boolean isDead() {
    return dead;
  }

  void checkAlive() {
    if (dead) {
      throw new Scheduler.Killed();
    }
  }

  public void pause() {
    paused = true;
  }

  /** What was due meanwhile happens in any order. */
  public void resume() {
    paused = false;
    deferred.forEach(event -> after(wakeUpNanos(scheduler), event));
    deferred.clear();
  }

  void kill() {
    dead = true;
    atDeath.forEach(Runnable::run);
    atDeath.clear();
  }

  /** For what the kernel does when a process ends. */
  void atDeath(Runnable action) {
    atDeath.add(action);
  }

  /** Frees memory and descriptors. What would wait for others is left out. */
  void release() {
    while (true) {
      try {
        lifetimes.close();
        return;
      } catch (Scheduler.Killed e) {
        // The next one may need nobody.
      }
    }
  }

  /** The time of the simulation in which so much passes here. */
  long simulated(long nanos) {
    return (long) Math.ceil(nanos / speed) + (nanos < Long.MAX_VALUE / 2 ? 1 : 0);
  }

  /** Fixed, so that a seed takes the same course on every machine. */
  @Override
  public int processors() {
    return scheduler.processors;
  }

  @Override
  public long nanos() {
    return bootNanos + (long) (scheduler.now() * speed);
  }

  @Override
  public Instant timeOfDay() {
    return START.plusNanos(scheduler.now());
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public Timer schedule(Duration delay, Runnable task) {
    boolean[] cancelled = {false};
    after(
        simulated(delay.toNanos()),
        () -> {
          if (!cancelled[0]) {
            task.run();
          }
        });
    return () -> cancelled[0] = true;
  }

  @Override
  public void execute(Runnable task) {
    after(wakeUpNanos(scheduler), () -> scheduler.start(this, task));
  }

  @Override
  public Lock newLock() {
    return new SimulatedLock(scheduler, this);
  }

  @Override
  public ReadWriteLock newReadWriteLock() {
    return new SimulatedReadWriteLock(scheduler, this);
  }

  @Override
  public boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException {
    if (scheduler.isClosing() && most.toDays() == 0 && ++waitsSinceDeath % 8 != 0) {
      return future.isDone();
    }
    Scheduler.Strand self = scheduler.currentStrand();
    var _ = future.whenComplete((value, failure) -> self.wake());
    return waitUntil(future::isDone, most.toNanos());
  }

  /** Whoever makes the condition true wakes the thread. Returns false if the time is over. */
  boolean waitUntil(BooleanSupplier condition, long mostNanos) throws InterruptedException {
    long start = nanos();
    while (!condition.getAsBoolean()) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      long left = mostNanos - (nanos() - start);
      if (left <= 0) {
        return false;
      }
      scheduler.currentStrand().block(simulated(left));
    }
    return true;
  }
}
