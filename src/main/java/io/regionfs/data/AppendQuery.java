package io.regionfs.data;

import io.regionfs.proto.FindAppend;
import java.util.concurrent.TimeUnit;

/**
 * The question whether an append was made whose answer has not arrived.
 *
 * @param ageNanos since the append began; 0: the home is taken to know all appends
 * @param elsewhere whether another home may have made it
 * @param inherited whether an earlier process of the asking node has begun it
 */
public record AppendQuery(long id, long ageNanos, boolean elsewhere, boolean inherited) {
  /** Less than the time from a home's last answer to the end of its lease. */
  public static final long SAME_HOME_NANOS = TimeUnit.SECONDS.toNanos(5);

  public static AppendQuery of(FindAppend message) {
    return message.getAgeNanos() > 0
        ? new AppendQuery(message.getId(), message.getAgeNanos(), message.getLayoutChanged(), true)
        : new AppendQuery(
            message.getId(), message.getOwnAgeNanos(), message.getTriedElsewhere(), false);
  }

  public FindAppend message() {
    FindAppend.Builder message = FindAppend.newBuilder().setId(id);
    return inherited
        ? message.setAgeNanos(ageNanos).setLayoutChanged(elsewhere).build()
        : message.setOwnAgeNanos(ageNanos).setTriedElsewhere(elsewhere).build();
  }
}
