package io.regionfs.simulation;

import io.regionfs.threads.Environment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/** A process with a clock of its own, which can be stopped and killed. */
final class SimulatedProcess implements Environment {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  /** Two clocks run less than 5 % apart, which the leases allow for. */
  private static final double MOST_DRIFT = 0.024;

  final String host;

  private final Scheduler scheduler;
  private final Random random;
  private final double speed;
  private final long bootNanos;
  private final List<Runnable> deferred = new ArrayList<>();
  private boolean paused;
  private boolean dead;

  SimulatedProcess(Scheduler scheduler, String host) {
    this.scheduler = scheduler;
    this.host = host;
    this.random = new Random(scheduler.random.nextLong());
    this.speed = 1 + MOST_DRIFT * (random.nextInt(3) - 1);
    this.bootNanos = random.nextLong(1L << 50);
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
          }
        });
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

  void pause() {
    paused = true;
  }

  /** What was due meanwhile happens in any order. */
  void resume() {
    paused = false;
    deferred.forEach(event -> after(wakeUpNanos(scheduler), event));
    deferred.clear();
  }

  void kill() {
    dead = true;
    scheduler.unwind(this);
  }

  /** The time of the simulation in which so much passes here. */
  long simulated(long nanos) {
    return (long) Math.ceil(nanos / speed) + (nanos < Long.MAX_VALUE / 2 ? 1 : 0);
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
  public boolean await(CompletableFuture<?> future, Duration most) throws InterruptedException {
    Scheduler.Strand self = scheduler.currentStrand();
    var unused = future.whenComplete((value, failure) -> self.wake());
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
