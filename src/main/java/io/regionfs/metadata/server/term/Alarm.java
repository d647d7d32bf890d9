package io.regionfs.metadata.server.term;

import io.regionfs.base.threads.Environment;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * An event of a term that is due at most once at a time. An alarm that is not set costs nothing.
 */
public final class Alarm {
  private final TermEventLoop term;
  private final Runnable event;

  /** Null: the alarm is not set. */
  private Environment.@Nullable Timer timer;

  private long dueAt;

  public Alarm(TermEventLoop term, Runnable event) {
    this.term = term;
    this.event = event;
  }

  /** Has the event run after this time, unless it is due sooner. */
  public void setWithin(Duration delay) {
    long at = term.now() + delay.toNanos();
    if (timer == null || at - dueAt < 0) {
      if (timer != null) {
        timer.cancel();
      }
      dueAt = at;
      timer = term.schedule(delay, this::onTimer);
    }
  }

  public boolean isSet() {
    return timer != null;
  }

  /** For the event: how long after its time it runs. */
  public long lateNanos() {
    return term.now() - dueAt;
  }

  private void onTimer() {
    timer = null;
    event.run();
  }
}
