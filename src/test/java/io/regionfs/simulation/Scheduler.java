package io.regionfs.simulation;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The time of a simulation, and the order of all that happens in it. Code that waits has threads of
 * its own, but only one thread has the turn. When it waits, it runs the next events itself, until
 * one of them gives the turn to a thread. So the seed decides everything. The thread that has made
 * this object is one of them, so a test can call the simulated code.
 */
final class Scheduler implements AutoCloseable {
  /** A test that waits beyond this time hangs. */
  private static final Duration LONGEST = Duration.ofMinutes(30);

  private static final int WAITS_BETWEEN_CHECKS = 256;

  final Random random;
  final Story story = new Story(this::now);

  /** Of each host. */
  int processors = 2;

  /** Off for tests with many files, because each check reads whole tables. */
  boolean checksInvariants;

  private final Queue<Event> events = new PriorityQueue<>();
  private final Thread mainThread = Thread.currentThread();
  private final Strand main = new Strand();
  private final List<Strand> strands = new ArrayList<>();
  private final Deque<Strand> idle = new ArrayDeque<>();
  private long now;
  private boolean closing;
  private boolean stuck;
  private long scheduled;
  private long moments;
  private long waits;

  /** Whose code runs, or runs after the present event. Null: only events do. */
  private @Nullable Strand current = main;

  /** When the turn goes back to the main thread. */
  private BooleanSupplier isOver = () -> true;

  private record Event(long at, long number, Runnable action) implements Comparable<Event> {
    @Override
    public int compareTo(Event other) {
      return at != other.at ? Long.compare(at, other.at) : Long.compare(number, other.number);
    }
  }

  Scheduler(long seed) {
    // Neighbouring seeds of Random begin with similar numbers.
    random = new Random(new SplittableRandom(seed).nextLong());
  }

  /** In nanoseconds since the start. */
  long now() {
    return now;
  }

  /** A number that is larger at each call. It orders what happens at the same time. */
  long moment() {
    return ++moments;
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
    after(most.toNanos(), () -> {});
    run(() -> story.hasFailed() || condition.getAsBoolean() || now >= end);
    return !story.hasFailed() && condition.getAsBoolean();
  }

  private void run(BooleanSupplier until) {
    isOver = until;
    passTurn(main);
  }

  /** Returns when this thread has the turn again. */
  private void passTurn(Strand own) {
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
    Strand next = current == null ? main : current;
    current = next;
    if (!next.equals(own)) {
      next.turn.release();
      if (own.equals(main)) {
        watchOthers();
      } else {
        own.turn.acquireUninterruptibly();
      }
    }
  }

  /** A thread that waits without the scheduler keeps the turn for ever. */
  private void watchOthers() {
    try {
      for (long before = -1; !main.turn.tryAcquire(10, TimeUnit.SECONDS); before = scheduled) {
        if (scheduled == before) {
          stuck = true;
          throw new AssertionError("the simulation is stuck:\n" + stacks());
        }
      }
    } catch (InterruptedException e) {
      throw new AssertionError("the simulation is interrupted", e);
    }
  }

  /** If so, nothing can be freed. */
  boolean isStuck() {
    return stuck;
  }

  /** Where the threads of living processes are. */
  String stacks() {
    StringBuilder text = new StringBuilder();
    for (Strand strand : strands) {
      if (strand.process != null && !strand.process.isDead()) {
        text.append("\n").append(strand.process.host).append(" ").append(strand.getName());
        Stream.of(strand.getStackTrace())
            .filter(at -> !at.getClassName().matches("(java|jdk)\\..*|.*\\.Scheduler.*"))
            .forEach(at -> text.append("\n  at ").append(at));
      }
    }
    return text.toString();
  }

  /** A sample, because it is slow. Another thread that needed the monitor would keep the turn. */
  private void checkForMonitors() {
    if (++waits % WAITS_BETWEEN_CHECKS == 0) {
      long[] self = {Thread.currentThread().threadId()};
      for (var held :
          ManagementFactory.getThreadMXBean()
              .getThreadInfo(self, true, false)[0]
              .getLockedMonitors()) {
        story.fail(new AssertionError("a wait under the monitor of " + held.getLockedStackFrame()));
      }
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

  /** Whether the simulation is over, and the code of dead processes only frees what it holds. */
  boolean isClosing() {
    return closing;
  }

  boolean owns(Thread thread) {
    return thread.equals(mainThread)
        || (thread instanceof Strand strand && strands.contains(strand));
  }

  /** Whether the code that runs cannot wait, because it has no thread. */
  boolean isInEvent() {
    return current == null;
  }

  Strand currentStrand() {
    return Objects.requireNonNull(current, "an event waits");
  }

  /**
   * All processes have to be dead. Their threads end only now, because their {@code finally} blocks
   * would have changed what a killed process leaves behind.
   */
  @Override
  public void close() {
    closing = true;
    strands.forEach(strand -> after(0, strand.resumption()));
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
        var _ = Thread.interrupted();
        Objects.requireNonNull(process).checkInvariants();
        task = null;
        process = null;
        idle.push(this);
        passTurn(this);
      }
    }

    /** Waits for {@link #wake}, an interrupt, or this time. May also end without a reason. */
    void block(long mostNanos) {
      checkAlive();
      waitNumber = ++scheduled;
      wakeAfter(mostNanos);
      if (equals(main)) {
        Scheduler.this.run(() -> story.hasFailed() || now > LONGEST.toNanos());
        if (waitNumber != 0) {
          waitNumber = 0;
          story.fail("the test still waits");
          throw new AssertionError(story.failure().orElseThrow());
        }
      } else {
        Objects.requireNonNull(process).checkInvariants();
        checkForMonitors();
        passTurn(this);
      }
      checkAlive();
    }

    private void checkAlive() {
      if (closing) {
        throw new Killed();
      }
    }

    void wake() {
      wakeAfter(SimulatedProcess.wakeUpNanos(Scheduler.this));
    }

    private void wakeAfter(long nanos) {
      if (waitNumber != 0 && process != null) {
        process.after(nanos, resumption());
      } else if (waitNumber != 0) {
        after(nanos, resumption());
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
      // The semaphore repeats an interrupt only if the thread was parked, which no seed decides.
      if (!equals(Thread.currentThread())) {
        wake();
      }
    }
  }
}
