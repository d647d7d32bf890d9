package io.regionfs.metadata.delegation;

import io.regionfs.base.model.ChangeTimes;
import io.regionfs.metadata.ProtoConversions;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Dates the commands of this node by the clock of the metadata service, whose time comes with every
 * reply to delegated commands. All times are nanoseconds. Not safe for use by several threads.
 */
final class ServiceClock {
  /** How old the time in a reply may be without showing that the clocks differ. */
  private static final long REPLY_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final InstantSource wall;
  private final LongSupplier monotonic;

  /** The time of the service minus that of this host. */
  private long ahead;

  /** The time of the service minus the monotonic clock. */
  private long origin;

  private long lastStamp;

  ServiceClock(InstantSource wall, LongSupplier monotonic) {
    this.wall = wall;
    this.monotonic = monotonic;
    this.origin = wallNanos() - monotonic.getAsLong();
  }

  private long wallNanos() {
    return ProtoConversions.nanos(ProtoConversions.time(wall.instant()));
  }

  /**
   * Takes the time from a reply. If both clocks may agree, this host's is used: then the times of
   * all files are in the order of their changes, whoever gave them.
   *
   * @param callNanos how long the call took; 0: not known
   */
  void heard(long time, long callNanos) {
    long now = wallNanos();
    long seen = time - now;
    ahead = seen < 0 && seen > -Math.max(REPLY_NANOS, callNanos) ? 0 : seen;
    origin = now + ahead - monotonic.getAsLong();
    lastStamp = ChangeTimes.after(lastStamp - 1, time);
  }

  /** The time for the next command. A step of this host's clock does not show in it. */
  long nextStamp() {
    long now = wallNanos() + ahead;
    long steady = origin + monotonic.getAsLong();
    lastStamp = ChangeTimes.after(lastStamp, Math.abs(now - steady) > REPLY_NANOS ? steady : now);
    return lastStamp;
  }
}
