package io.regionfs.data;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Since when this thread's operation has been under way. One that needs a second turn, or begins
 * again after a fence or at another home, thereby waits as the old operation that it is.
 */
public final class Seniority {
  private static final ThreadLocal<@Nullable Long> BEGAN_AT = new ThreadLocal<>();

  private Seniority() {}

  /** Makes an attempt of an operation that began then, by {@code Environment.nanos}. */
  public static <T> T since(long beganAt, Supplier<T> attempt) {
    Long outer = BEGAN_AT.get();
    BEGAN_AT.set(outer != null ? outer : beganAt);
    try {
      return attempt.get();
    } finally {
      BEGAN_AT.set(outer);
    }
  }

  /** When the operation began. Outside {@link #since}, that is when this step of it began. */
  public static long beganAt(long stepBeganAt) {
    Long beganAt = BEGAN_AT.get();
    return beganAt != null ? beganAt : stepBeganAt;
  }
}
