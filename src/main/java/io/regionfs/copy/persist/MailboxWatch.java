package io.regionfs.copy.persist;

import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Optional;

/**
 * Tells an idle {@link Copier} when to list its mailbox. A listing takes several requests to the
 * node, but the kernel has the mailbox's modification time in its cache. For one thread.
 */
final class MailboxWatch {
  /** Two changes that are closer than this may have the same time. */
  static final Duration SETTLING = Duration.ofSeconds(1);

  /** For a time that does not change. It is shorter than the roll call of {@link Copiers}. */
  static final Duration LONGEST_PAUSE = Duration.ofSeconds(2);

  private Optional<FileTime> known = Optional.empty();
  private long changedNanos;
  private long listedNanos;

  /** The caller lists the mailbox if this returns true. */
  boolean needsListing(Optional<FileTime> modified, long nowNanos) {
    if (modified.isEmpty() || !modified.equals(known)) {
      known = modified;
      changedNanos = nowNanos;
    }
    boolean needs =
        nowNanos - changedNanos < SETTLING.toNanos()
            || nowNanos - listedNanos >= LONGEST_PAUSE.toNanos();
    listedNanos = needs ? nowNanos : listedNanos;
    return needs;
  }
}
