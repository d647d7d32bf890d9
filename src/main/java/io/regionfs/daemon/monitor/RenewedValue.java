package io.regionfs.daemon.monitor;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A value that takes a while to find out. Callers get the last one at once while a new one is found
 * out in the background, unless the last one is much too old. Safe for use by many threads.
 */
public final class RenewedValue<T> {
  /** How many times older than fresh a value may be. */
  private static final int MOST_AGE = 3;

  private final Supplier<T> source;
  private final long freshNanos;
  private final LongSupplier clock;
  private final Executor background;

  @GuardedBy("this")
  private @Nullable CompletableFuture<T> pending;

  @GuardedBy("this")
  private @Nullable T last;

  @GuardedBy("this")
  private long foundAt;

  /**
   * @param source has a deadline of its own, and never throws
   * @param clock as {@link System#nanoTime}
   */
  public RenewedValue(Supplier<T> source, Duration fresh, LongSupplier clock, Executor background) {
    this.source = source;
    this.freshNanos = fresh.toNanos();
    this.clock = clock;
    this.background = background;
  }

  public T get() {
    CompletableFuture<T> next;
    synchronized (this) {
      T known = last;
      long age = clock.getAsLong() - foundAt;
      if (known != null && age <= freshNanos) {
        return known;
      }
      if (pending == null) {
        next = CompletableFuture.supplyAsync(this::find, background);
        pending = next.isDone() ? null : next;
      } else {
        next = pending;
      }
      if (known != null && age <= MOST_AGE * freshNanos) {
        return known;
      }
    }
    return next.join();
  }

  private T find() {
    try {
      T found = source.get();
      synchronized (this) {
        last = found;
        foundAt = clock.getAsLong();
      }
      return found;
    } finally {
      synchronized (this) {
        pending = null;
      }
    }
  }
}
