package io.regionfs.testing;

import java.time.Duration;
import java.util.concurrent.Callable;

/**
 * Waits for a state by asking again and again. The pauses grow with the time that has passed, so a
 * short wait ends at once, and a long one leaves the processors to other tests.
 */
public final class Polling {
  /** A deadline that only a hang can miss. */
  public static final Duration PATIENCE = patience(Duration.ofMinutes(2));

  private static final long LONGEST_PAUSE_MILLIS = 100;

  private Polling() {}

  /** Throws an {@link AssertionError} as long as the state has not come. */
  @FunctionalInterface
  public interface Assertions {
    void run() throws Exception;
  }

  /** Scales a deadline for a slow machine, by the system property regionfs.test.patience. */
  public static Duration patience(Duration usual) {
    return usual.multipliedBy(Integer.getInteger("regionfs.test.patience", 1));
  }

  public static void await(Callable<Boolean> condition) {
    await("the condition", condition);
  }

  public static void await(String what, Callable<Boolean> condition) {
    awaitPassed(() -> {
      if (!condition.call()) {
        throw new AssertionError("not so: " + what);
      }
    });
  }

  public static void awaitPassed(Assertions assertions) {
    awaitPassed(PATIENCE, assertions);
  }

  /**
   * Returns when the assertions hold. Throws their last failure at the deadline, or on an
   * interrupt. Any other exception, and {@link TimedOut}, ends the wait at once.
   */
  public static void awaitPassed(Duration most, Assertions assertions) {
    long start = System.nanoTime();
    while (true) {
      try {
        assertions.run();
        return;
      } catch (TimedOut | RuntimeException e) {
        throw e;
      } catch (AssertionError e) {
        Duration waited = Duration.ofNanos(System.nanoTime() - start);
        if (waited.compareTo(most) > 0 || !pause(waited)) {
          throw new AssertionError("after " + waited.toSeconds() + " s: " + e.getMessage(), e);
        }
      } catch (Exception e) {
        throw new IllegalStateException(e);
      }
    }
  }

  private static boolean pause(Duration waited) {
    try {
      Thread.sleep(Math.min(1 + waited.toMillis() / 16, LONGEST_PAUSE_MILLIS));
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
