package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What one blocking call remembers from one of its events to the next. */
final class Caller {
  /** The threads of a home must not wait long for the service. They try again. */
  private static final long BRIEF_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** When the call began, by {@link io.regionfs.base.threads.Environment#nanos}. */
  final long start;

  private final boolean brief;

  /** The directories to ask for before the service gets the command; null: not chosen yet. */
  @Nullable Deque<Long> toAcquire;

  /** Whether this node got no allowance for the call, so that the service decides. */
  boolean refusedRoom;

  Caller(long start, boolean brief) {
    this.start = start;
    this.brief = brief;
  }

  /** How long the call may wait for its own sake. ETIMEDOUT if that time is over. */
  long nanosLeft(long now) {
    long left = brief ? BRIEF_NANOS - (now - start) : Long.MAX_VALUE;
    if (left <= 0) {
      throw new FsException(
          Errno.ETIMEDOUT, "the metadata service has not committed this host's commands");
    }
    return left;
  }
}
