package io.regionfs.testing;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Waits for a state by asking again and again. Every attempt gets an answer, so a state that does
 * not come is a wrong result and never {@link TimedOut}.
 */
public final class Polling {
  private Polling() {}

  /** Returns when the condition holds. */
  public static void until(
      String what, Duration patience, Duration pause, BooleanSupplier condition) {
    untilPassed(
        patience,
        pause,
        () -> {
          if (!condition.getAsBoolean()) {
            throw new AssertionError("not so: " + what);
          }
        });
  }

  /** Returns when the assertions hold. Throws their last failure at the end, or on an interrupt. */
  public static void untilPassed(Duration patience, Duration pause, Runnable assertions) {
    long start = System.nanoTime();
    while (true) {
      try {
        assertions.run();
        return;
      } catch (TimedOut e) {
        throw e;
      } catch (AssertionError e) {
        Duration waited = Duration.ofNanos(System.nanoTime() - start);
        if (waited.compareTo(patience) > 0 || !sleep(pause)) {
          throw new AssertionError("after " + waited.toSeconds() + " s: " + e.getMessage(), e);
        }
      }
    }
  }

  private static boolean sleep(Duration pause) {
    try {
      Thread.sleep(pause.toMillis());
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
