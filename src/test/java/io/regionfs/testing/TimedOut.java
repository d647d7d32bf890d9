package io.regionfs.testing;

/**
 * A test's deadline has passed, which an overloaded machine can cause. {@code scripts/test --retry}
 * runs such a test once more, so this is never thrown for a wrong result.
 */
public final class TimedOut extends AssertionError {
  public TimedOut(String message) {
    super(message);
  }
}
