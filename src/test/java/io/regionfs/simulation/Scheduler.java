package io.regionfs.simulation;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The time of a simulation, and the order of all that happens in it. Code that waits has threads of
 * its own, but only one thread has the turn. When it waits, it runs the next events itself, until
 * one of them gives the turn to a thread. So the seed decides everything.
 */
final class Scheduler implements AutoCloseable {
  final Random random;
  final Story story = new Story(this::now);

  private final Queue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::number));
  private final Semaphore mainTurn = new Semaphore(0);
  private final List<Strand> strands = new ArrayList<>();
  private final Deque<Strand> idle = new ArrayDeque<>();
  private long now;
  private long scheduled;

  /** Whose code runs, or runs after the present event. Null: only events do. */
  private @Nullable Strand current;

  /** When the turn goes back to the thread that has called {@link #runUntil}. */
  private BooleanSupplier isOver = () -> true;

  private record Event(long at, long number, Runnable action) {}

  Scheduler(long seed) {
    // Neighbouring seeds of Random begin with similar numbers.
    random = new Random(new SplittableRandom(seed).nextLong());
  }

  /** In nanoseconds since the start. */
  long now() {
    return now;
  }

  void after(long nanos, Runnable action) {
    if (nanos < Long.MAX_VALUE / 4) {
      events.add(new Event(now + Math.max(0, nanos), ++scheduled, action));
    }
  }

  /** As likely to be in any order of magnitude between the two. */
  long someNanos(Duration least, Duration most) {
    double ratio = (double) most.toNanos() / least.toNanos();
    return (long) (least.toNanos() * StrictMath.pow(ratio, random.nextDouble()));
  }

  boolean oneIn(int cases) {
    return random.nextInt(cases) == 0;
  }

  <T> T oneOf(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** Returns false if the condition does not hold in time, or if something has gone wrong. */
  boolean runUntil(BooleanSupplier condition, Duration most) {
    long end = now + most.toNanos();
    run(() -> story.hasFailed() || condition.getAsBoolean() || events.element().at > end);
    return !story.hasFailed() && condition.getAsBoolean();
  }

  private void run(BooleanSupplier until) {
    isOver = until;
    passTurn(mainTurn);
  }

  /** Returns when the thread of this semaphore has the turn again. */
  private void passTurn(Semaphore own) {
    current = null;
    while (current == null && !isOver.getAsBoolean()) {
      Event next = events.remove();
      now = next.at;
      try {
        next.action.run();
      } catch (RuntimeException | AssertionError e) {
        story.fail(e);
      }
    }
    Semaphore next = current == null ? mainTurn : current.turn;
    if (!next.equals(own)) {
      next.release();
      own.acquireUninterruptibly();
    }
  }

  /** The whole of an event: runs a task in a thread. */
  void start(SimulatedProcess process, Runnable task) {
    Strand strand = idle.poll();
    if (strand == null) {
      strand = new Strand();
      strands.add(strand);
      strand.start();
    }
    strand.process = process;
    strand.task = task;
    current = strand;
  }

  /** Ends the threads of a process that is dead. */
  void unwind(SimulatedProcess process) {
    for (Strand strand : strands) {
      if (process.equals(strand.process)) {
        after(0, strand.resumption());
      }
    }
  }

  /** Whether the code that runs belongs to a dead process, which catches its end in a future. */
  boolean isUnwinding() {
    return current != null && current.process != null && current.process.isDead();
  }

  boolean owns(Thread thread) {
    return thread instanceof Strand strand && strands.contains(strand);
  }

  Strand currentStrand() {
    return Objects.requireNonNull(current, "an event waits");
  }

  /** All processes have to be dead. */
  @Override
  public void close() {
    run(() -> idle.size() == strands.size());
    idle.forEach(strand -> strand.turn.release());
  }

  /** Passes through the code of a process that was killed. */
  static final class Killed extends Error {
    Killed() {
      super(null, null, false, false);
    }
  }

  /** A thread that runs only when it is its turn. */
  final class Strand extends Thread {
    private final Semaphore turn = new Semaphore(0);
    private @Nullable SimulatedProcess process;
    private @Nullable Runnable task;

    /** The number of the present wait; 0: it does not wait. */
    private long waitNumber;

    private Strand() {
      setDaemon(true);
    }

    @Override
    public void run() {
      turn.acquireUninterruptibly();
      for (Runnable next = task; next != null; next = task) {
        try {
          next.run();
        } catch (Killed e) {
          // Its process is gone.
        } catch (RuntimeException | Error e) {
          story.fail(e);
        }
        boolean unused = Thread.interrupted();
        task = null;
        process = null;
        idle.push(this);
        passTurn(turn);
      }
    }

    /** Waits for {@link #wake}, an interrupt, or this time. May also end without a reason. */
    void block(long mostNanos) {
      SimulatedProcess own = Objects.requireNonNull(process);
      own.checkAlive();
      waitNumber = ++scheduled;
      wakeAfter(mostNanos);
      passTurn(turn);
      own.checkAlive();
    }

    void wake() {
      wakeAfter(SimulatedProcess.wakeUpNanos(Scheduler.this));
    }

    private void wakeAfter(long nanos) {
      if (waitNumber != 0 && process != null) {
        process.after(nanos, resumption());
      }
    }

    /** The event that ends the present wait, unless another has. */
    private Runnable resumption() {
      long meant = waitNumber;
      return () -> {
        if (meant != 0 && waitNumber == meant) {
          waitNumber = 0;
          current = this;
        }
      };
    }

    @Override
    public void interrupt() {
      super.interrupt();
      wake();
    }
  }
}
