package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.posix.processes.ThreadState;
import io.regionfs.base.threads.DaemonThreads;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Runs one thread at a time, in an order that a seed decides, on a clock of its own. */
final class Interleaving {
  private static final long STEP_NANOS = 5_000;
  private static final long END_NANOS = 60_000_000_000L;
  private static final long NEVER = Long.MAX_VALUE;
  private static final Executor THREADS =
      Executors.newCachedThreadPool(DaemonThreads.named("model"));

  final Random random;
  private final Map<Integer, Task> tasks = new LinkedHashMap<>();
  private final List<String> story = new ArrayList<>();
  private final Task main = new Task(0, "main");
  private Task current = main;
  private int started;
  private long now;
  private volatile @Nullable Throwable failure;

  private static final class Task {
    final int id;
    final String name;
    final Semaphore turn = new Semaphore(0);
    BooleanSupplier ready = () -> true;
    long deadline = NEVER;

    /** It gets no processor before this time. */
    long delayedUntil;

    char waiting = 'R';

    Task(int id, String name) {
      this.id = id;
      this.name = name;
    }
  }

  Interleaving(long seed) {
    random = new Random(seed * 0x9E3779B97F4A7C15L);
  }

  long now() {
    return now;
  }

  int self() {
    return current.id;
  }

  ThreadState stateOf(int id) {
    Task task = tasks.get(id);
    return id == 0
        ? ThreadState.HIDDEN
        : new ThreadState(task == null ? 'X' : isReady(task) ? 'R' : task.waiting, 0);
  }

  void note(String event) {
    story.add(now / 1000 + " " + current.name + current.id + ": " + event);
  }

  void start(String name, Runnable work) {
    Task task = new Task(++started, name);
    tasks.put(task.id, task);
    THREADS.execute(() -> {
      try {
        awaitTurn(task);
        work.run();
        tasks.remove(task.id);
        passOn();
      } catch (RuntimeException | AssertionError e) {
        if (failure == null) {
          failure = e;
          main.turn.release();
        }
      }
    });
  }

  /** Returns when all threads have ended. A failure comes with the last events. */
  void run() {
    passOn();
    main.turn.acquireUninterruptibly();
    Throwable failed = failure;
    if (failed != null) {
      tasks.values().forEach(task -> task.turn.release());
      throw new AssertionError(
          failed.getMessage()
              + " after\n"
              + String.join("\n", story.subList(Math.max(0, story.size() - 70), story.size())),
          failed);
    }
  }

  void preempt() {
    await('R', () -> true, NEVER);
  }

  void sleep(long nanos) {
    await('S', () -> false, now + nanos);
  }

  /** Waits as for a page. The condition holds on return. */
  void block(BooleanSupplier until) {
    if (!until.getAsBoolean()) {
      await('D', until, NEVER);
    }
  }

  void sleepUntil(BooleanSupplier until) {
    await('S', until, NEVER);
  }

  void await(char state, BooleanSupplier until, long deadline) {
    Task self = current;
    self.waiting = state;
    self.ready = until;
    self.deadline = deadline;
    self.delayedUntil = random.nextInt(12) == 0 ? now + random.nextInt(2_000_000) : 0;
    passOn();
    awaitTurn(self);
    self.waiting = 'R';
  }

  private void awaitTurn(Task task) {
    task.turn.acquireUninterruptibly();
    if (failure != null) {
      throw new IllegalStateException("another thread has failed");
    }
  }

  private boolean isReady(Task task) {
    return now >= task.deadline || task.ready.getAsBoolean();
  }

  private void passOn() {
    List<Task> runnable = new ArrayList<>();
    for (long next = now + STEP_NANOS; runnable.isEmpty() && !tasks.isEmpty(); ) {
      if (next > END_NANOS) {
        throw new AssertionError("the threads hang");
      }
      now = next;
      next = NEVER;
      for (Task task : tasks.values()) {
        long due = isReady(task) ? task.delayedUntil : task.deadline;
        next = Math.min(next, due);
        if (due <= now) {
          runnable.add(task);
        }
      }
    }
    current = tasks.isEmpty() ? main : runnable.get(random.nextInt(runnable.size()));
    current.turn.release();
  }
}
