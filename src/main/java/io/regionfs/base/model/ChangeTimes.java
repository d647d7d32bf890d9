package io.regionfs.base.model;

import java.time.Instant;
import java.util.concurrent.TimeUnit;

/**
 * The rule for the times of changes, at the metadata service and at all hosts. Clocks differ a
 * little, so a change gets a later time than the one before even if its clock is behind. A time far
 * ahead of the clock is no such bound: one wrong clock would date all later changes in the future.
 * All times are nanoseconds since 1970.
 */
public final class ChangeTimes {
  /** Changes keep their order if clocks differ by no more than this. */
  public static final long MAX_SKEW_NANOS = TimeUnit.MINUTES.toNanos(1);

  private ChangeTimes() {}

  /** The time of a change: now, or just after the last change if the clock is a little behind. */
  public static long after(long lastChange, long now) {
    boolean follows = lastChange >= now && lastChange != Long.MAX_VALUE;
    return follows && !isFarAhead(lastChange, now) ? lastChange + 1 : now;
  }

  /** Whether a time is further ahead of this host's clock than skew explains. */
  static boolean isFarAhead(Instant time) {
    return time.isAfter(Instant.now().plusNanos(MAX_SKEW_NANOS));
  }

  /** Whether a time is further ahead of the clock than skew explains. */
  public static boolean isFarAhead(long time, long now) {
    return time > now && Long.compareUnsigned(time - now, MAX_SKEW_NANOS) > 0;
  }
}
