package io.regionfs.testing;

/** A call or a program has not answered in time. {@link Polling} does not ask it again. */
public final class TimedOut extends AssertionError {
  public TimedOut(String message) {
    super(message);
  }
}
