package io.regionfs.metadata.server.term;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.EventLoop;
import io.regionfs.metadata.state.Namespace;
import java.time.Duration;
import java.time.Instant;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The service's event loop and its clocks, for one term of one leader. Whatever the term's state
 * waits for, a commit, a node or a timer, comes back to it as an event through this class.
 *
 * <p>After {@link #end} no event of the term runs, and none of its futures completes. So the parts
 * of {@code LeaderState} need neither locks nor a way to be closed.
 */
public final class TermEventLoop implements Executor {
  /** Stands for a wait that is not needed. */
  public static final CompletableFuture<Void> NOW = CompletableFuture.completedFuture(null);

  private final long number;
  private final Namespace names;
  private final EventLoop loop;
  private final Environment environment;

  /** A timer keeps all the term's state in memory until it is due. */
  private final Map<Runnable, Environment.Timer> timers = new LinkedHashMap<>();

  private boolean ended;

  public TermEventLoop(long number, Namespace names, EventLoop loop, Environment environment) {
    this.number = number;
    this.names = names;
    this.loop = loop;
    this.environment = environment;
  }

  public long number() {
    return number;
  }

  /** The replicated state. Only events change it, so events read it without a lock. */
  public Namespace names() {
    return names;
  }

  /** See {@link Environment#nanos}. It measures leases. */
  public long now() {
    return environment.nanos();
  }

  public Instant timeOfDay() {
    return environment.timeOfDay();
  }

  public RandomGenerator random() {
    return environment.random();
  }

  /** For any thread. */
  @Override
  public void execute(Runnable event) {
    loop.execute(() -> {
      if (!ended) {
        event.run();
      }
    });
  }

  /** An event that is cancelled before it has begun does not run. */
  public Environment.Timer schedule(Duration delay, Runnable event) {
    Runnable due =
        new Runnable() {
          @Override
          public void run() {
            if (timers.remove(this) != null) {
              event.run();
            }
          }
        };
    timers.put(due, environment.schedule(delay, () -> execute(due)));
    return () -> Optional.ofNullable(timers.remove(due)).ifPresent(Environment.Timer::cancel);
  }

  /** Without a delay, it moves long work off the threads that bring calls and commits. */
  public CompletableFuture<Void> pause(Duration delay) {
    CompletableFuture<Void> over = new CompletableFuture<>();
    schedule(delay, () -> over.complete(null));
    return over;
  }

  /** The same outcome as that of a future which another thread completes. */
  <T> CompletableFuture<T> onLoop(CompletableFuture<T> foreign) {
    return foreign.isDone() ? foreign : foreign.whenCompleteAsync((value, failure) -> {}, this);
  }

  /** Has another thread do work that waits. The work must not touch the term's state. */
  <T> CompletableFuture<T> offLoop(Supplier<T> work) {
    return CompletableFuture.supplyAsync(work, environment::execute)
        .whenCompleteAsync((value, failure) -> {}, this);
  }

  /** Repeats a step while it yields true, each time in a new event. Fails if a step does. */
  public CompletableFuture<Void> repeat(Supplier<CompletableFuture<Boolean>> step) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    repeat(step, done);
    return done;
  }

  private void repeat(Supplier<CompletableFuture<Boolean>> step, CompletableFuture<Void> done) {
    var _ =
        attempt(step)
            .whenComplete((again, failure) -> {
              if (failure != null) {
                done.completeExceptionally(failure);
              } else if (again) {
                execute(() -> repeat(step, done));
              } else {
                done.complete(null);
              }
            });
  }

  /** One after the other. */
  public <T> CompletableFuture<Void> forEach(
      Iterable<T> items, Function<T, CompletableFuture<?>> step) {
    Iterator<T> left = items.iterator();
    return repeat(() ->
        left.hasNext()
            ? step.apply(left.next()).thenApply(done -> left.hasNext())
            : CompletableFuture.completedFuture(false));
  }

  /** An exception of the work is the failure of its result. */
  public static <T> CompletableFuture<T> attempt(Supplier<CompletableFuture<T>> work) {
    try {
      return work.get();
    } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  public void end() {
    ended = true;
    timers.values().forEach(Environment.Timer::cancel);
    timers.clear();
  }
}
