package io.regionfs.metadata;

import io.regionfs.base.model.Attributes;
import java.time.Instant;

/**
 * The rule of relatime, from mount(8): a read updates the access time once after each change of the
 * file, and otherwise once a day. The service applies the rule. A node uses it to predict what the
 * service will do.
 */
public final class Relatime {
  private static final long DAY_NANOS = 86_400_000_000_000L;

  private Relatime() {}

  /** All in nanoseconds since 1970. */
  public static boolean moves(long readAt, long atime, long mtime, long ctime) {
    return readAt > atime && (atime <= mtime || atime <= ctime || readAt - atime >= DAY_NANOS);
  }

  public static boolean moves(Instant readAt, Attributes file) {
    Instant atime = file.atime();
    boolean changedSince = !atime.isAfter(file.mtime()) || !atime.isAfter(file.ctime());
    return readAt.isAfter(atime) && (changedSince || !readAt.isBefore(atime.plusNanos(DAY_NANOS)));
  }
}
