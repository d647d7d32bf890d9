package io.regionfs.copy.staging;

import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.MountAttributes;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Waits for files of a mount that count as open for a moment after their last close. For one
 * listing and one thread.
 */
final class ClosingFiles {
  private static final Duration PATIENCE = Duration.ofSeconds(5);
  private static final Duration POLL = Duration.ofMillis(20);

  /** Begins at the first open file and counts for all, so that many do not hold the copy up. */
  private @Nullable Long deadline;

  /** As {@link MountAttributes#version}: empty if the file stays open for writing. */
  @Nullable String awaitVersion(int directory, String path) throws SystemCallException {
    String version = MountAttributes.version(directory, path);
    while ("".equals(version) && !isOverdue()) {
      LockSupport.parkNanos(POLL.toNanos());
      version = MountAttributes.version(directory, path);
    }
    return version;
  }

  private boolean isOverdue() {
    if (deadline == null) {
      deadline = System.nanoTime() + PATIENCE.toNanos();
    }
    return System.nanoTime() - deadline > 0;
  }
}
