package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells a user that requests get nowhere, long before they give up. However many wait, it prints
 * one line in a while. Thread-safe.
 */
public final class WaitNotices {
  private static final Duration FIRST = Duration.ofSeconds(10);

  private final Consumer<String> lines;
  private final long firstNanos;

  @GuardedBy("this")
  private @Nullable Long toldNanos;

  public WaitNotices(Consumer<String> lines) {
    this(lines, FIRST);
  }

  /**
   * @param first a shorter wait is not told. The lines are twice as far apart
   */
  WaitNotices(Consumer<String> lines, Duration first) {
    this.lines = lines;
    this.firstNanos = first.toNanos();
  }

  /** A request has got nowhere for so long. */
  void onWaiting(long nanos, Supplier<String> why) {
    if (nanos >= firstNanos && takeTurn()) {
      lines.accept("still trying " + why.get());
    }
  }

  private synchronized boolean takeTurn() {
    long now = System.nanoTime();
    if (toldNanos != null && now - toldNanos < 2 * firstNanos) {
      return false;
    }
    toldNanos = now;
    return true;
  }
}
