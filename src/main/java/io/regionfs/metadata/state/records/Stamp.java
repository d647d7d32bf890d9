package io.regionfs.metadata.state.records;

import io.regionfs.base.model.ChangeTimes;
import io.regionfs.metadata.Revision;

/**
 * The time of a command, with the rules by which it dates changes.
 *
 * @param nanos since 1970
 * @param revision see {@link Revision}
 */
public record Stamp(long nanos, int revision) {
  private boolean followsClock() {
    return revision >= Revision.FOLLOWS_CLOCK;
  }

  /** The time of a change that follows one with the given time. The two are never equal. */
  long next(long last) {
    return followsClock() ? ChangeTimes.after(last, nanos) : Math.max(nanos, last + 1);
  }

  /** This stamp, for the command after one with the given time. */
  public Stamp after(long last) {
    return new Stamp(next(last), revision);
  }

  /** The time, or this stamp's if the time is from a clock that is or was far ahead. */
  long limit(long time) {
    return followsClock() && ChangeTimes.isFarAhead(time, nanos) ? nanos : time;
  }
}
