package io.regionfs.memory;

/**
 * Since when this thread's operation has been under way. One that needs a second turn, or begins
 * again after a fence or at another home, thereby waits as the old operation that it is.
 */
public final class Seniority {
  private static final ScopedValue<Long> BEGAN_AT = ScopedValue.newInstance();

  private Seniority() {}

  /**
   * Makes an attempt of an operation that began then, by {@code Environment.nanos}. Within another
   * operation, the start of that one counts.
   */
  public static <T> T since(long beganAt, ScopedValue.CallableOp<T, RuntimeException> attempt) {
    return BEGAN_AT.isBound() ? attempt.call() : ScopedValue.where(BEGAN_AT, beganAt).call(attempt);
  }

  /** When the operation began. Outside {@link #since}, that is when this step of it began. */
  public static long beganAt(long stepBeganAt) {
    return BEGAN_AT.isBound() ? BEGAN_AT.get() : stepBeganAt;
  }
}
