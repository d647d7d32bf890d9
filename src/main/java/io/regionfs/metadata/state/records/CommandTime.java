package io.regionfs.metadata.state.records;

import io.regionfs.base.model.ChangeTimes;
import io.regionfs.metadata.CommandRevision;

/**
 * The time of a command, with the rules by which it dates changes.
 *
 * @param nanos since 1970
 * @param revision see {@link CommandRevision}
 */
public record CommandTime(long nanos, int revision) {
  private boolean followsClock() {
    return revision >= CommandRevision.FOLLOWS_CLOCK;
  }

  /** The time of a change that follows one with the given time. The two are never equal. */
  long next(long last) {
    return followsClock() ? ChangeTimes.after(last, nanos) : Math.max(nanos, last + 1);
  }

  /** This stamp, for the command after one with the given time. */
  public CommandTime after(long last) {
    return new CommandTime(next(last), revision);
  }

  /** The time, or this stamp's if the time is from a clock that is or was far ahead. */
  long limit(long time) {
    return followsClock() && ChangeTimes.isFarAhead(time, nanos) ? nanos : time;
  }
}
