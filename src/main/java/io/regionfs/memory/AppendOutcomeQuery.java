package io.regionfs.memory;

import io.regionfs.base.threads.ClockDrift;
import io.regionfs.proto.FindAppend;
import io.regionfs.proto.HomeCall;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The question whether an append was made whose answer has not arrived.
 *
 * @param beganAt by this host's {@code Environment.nanos}, because the question may wait for any
 *     time; null: the home is taken to know all appends
 * @param elsewhere whether another home may have made it
 * @param inherited whether an earlier process of the asking node has begun it
 * @param records the mark that the home's records have had during all attempts; 0: not known
 */
public record AppendOutcomeQuery(
    long id, @Nullable Long beganAt, boolean elsewhere, boolean inherited, long records) {
  /** Less than the time from a home's last answer to the end of its lease. */
  public static final long SAME_HOME_NANOS = TimeUnit.SECONDS.toNanos(5);

  public AppendOutcomeQuery(long id, @Nullable Long beganAt, boolean elsewhere, boolean inherited) {
    this(id, beganAt, elsewhere, inherited, 0);
  }

  /** The append seems younger by the time that the message has been on its way. */
  public static AppendOutcomeQuery of(HomeCall call, long now) {
    FindAppend message = call.getFindAppend();
    long id = message.getId();
    if (message.getAgeNanos() > 0) {
      return new AppendOutcomeQuery(
          id, now - message.getAgeNanos(), message.getLayoutChanged(), true);
    }
    Long beganAt = message.getOwnAgeNanos() > 0 ? now - message.getOwnAgeNanos() : null;
    return new AppendOutcomeQuery(
        id, beganAt, message.getTriedElsewhere(), false, call.getAppendRecords());
  }

  public FindAppend message(long now) {
    FindAppend.Builder message = FindAppend.newBuilder().setId(id);
    long age = beganAt == null ? 0 : Math.max(1, now - beganAt);
    return inherited
        ? message.setAgeNanos(age).setLayoutChanged(elsewhere).build()
        : message.setOwnAgeNanos(age).setTriedElsewhere(elsewhere).build();
  }

  /** Whether the append is among those of the last nanoseconds, by any host's clock. */
  public boolean isWithin(long nanos, long now) {
    return beganAt == null || ClockDrift.atMost(now - beganAt) <= nanos;
  }
}
