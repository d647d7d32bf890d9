package io.regionfs.testing;

/**
 * A call or a program has not answered in time, which an overloaded machine can cause. {@code
 * scripts/test --retry} runs such a test once more, so this is never thrown for an answer that is
 * wrong, or stays so ({@link Polling}).
 */
public final class TimedOut extends AssertionError {
  public TimedOut(String message) {
    super(message);
  }
}
