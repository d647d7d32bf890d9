package io.regionfs.metadata.delegation;

import io.regionfs.base.model.BoundedMap;
import java.time.Duration;
import java.util.Map;

/**
 * Weighs this node's changes of each directory against the costs of having it. Not safe for use by
 * several threads.
 *
 * <ul>
 *   <li>The node asks at the second change within some seconds. It waits for more changes after a
 *       refusal, and after a delegation that has saved less than it has cost.
 *   <li>After a recall for an eviction it asks again at the next change.
 *   <li>It keeps a directory while it changes it more often than others look at it.
 * </ul>
 */
final class DirectoryUse {
  private static final long TOGETHER = Duration.ofSeconds(10).toNanos();
  private static final int LEAST_CHANGES = 2;
  private static final int MOST_CHANGES = 512;

  /** So many changes pay for an acquisition and a return. */
  static final int WORTHWHILE = 16;

  /** Earlier changes outweigh at most so many looks, and only for so long. */
  private static final int MOST_CREDIT = 16;

  private static final long CREDIT_NANOS = Duration.ofSeconds(2).toNanos();
  private static final long BUSY_NANOS = Duration.ofMillis(100).toNanos();
  private static final int MOST_REMEMBERED = 10_000;

  private static final class Directory {
    /** The changes that have needed the service, and how many of them are a reason to ask. */
    int missed;

    int needed = LEAST_CHANGES;

    /** The changes here since the node has asked; negative if it has not. */
    int applied = -1;

    /** Whether the service has taken the directory only for a moment, after enough changes here. */
    boolean borrowed;

    int credit;
    long lastChange;
    long notBefore;

    Directory(long now) {
      lastChange = now;
      notBefore = now;
    }
  }

  private final Map<Long, Directory> directories = BoundedMap.lru(MOST_REMEMBERED);

  private Directory changed(long inode, long now) {
    Directory directory = directories.get(inode);
    if (directory == null || now - directory.lastChange > TOGETHER) {
      directory = new Directory(now);
      directories.put(inode, directory);
    }
    directory.lastChange = now;
    return directory;
  }

  /** This node lacks an inode for a change in the directory. Returns whether to ask. */
  boolean onMiss(long inode, long now) {
    Directory directory = changed(inode, now);
    directory.missed++;
    return directory.missed >= directory.needed && now - directory.notBefore >= 0;
  }

  /** How many changes have needed the service since the last acquisition. */
  int missed(long inode, long now) {
    return changed(inode, now).missed;
  }

  /**
   * @param pauseNanos 0: time alone does not help
   */
  void onRefused(long inode, long pauseNanos, long now) {
    Directory directory = changed(inode, now);
    directory.notBefore = now + pauseNanos;
    if (pauseNanos == 0) {
      directory.needed = directory.missed + Math.min(MOST_CHANGES, directory.missed);
    }
  }

  void onAcquired(long inode, long now) {
    Directory directory = changed(inode, now);
    directory.needed = Math.min(MOST_CHANGES, directory.needed);
    directory.missed = 0;
    directory.applied = 0;
    directory.borrowed = false;
  }

  /**
   * This node has applied a change in the directory.
   *
   * @param itself if not, only a file has changed, and others could cache the directory
   */
  void onApplied(long inode, boolean itself, long now) {
    Directory directory = changed(inode, now);
    directory.credit = Math.min(MOST_CREDIT, directory.credit + (itself ? 1 : 0));
    if (directory.applied >= 0 && ++directory.applied == WORTHWHILE) {
      directory.applied = -1;
      directory.needed = LEAST_CHANGES;
    }
  }

  /** Another node looks at the directory. Returns whether this one keeps it. */
  boolean onLook(long inode, long now) {
    Directory directory = directories.get(inode);
    return directory != null && now - directory.lastChange < CREDIT_NANOS && directory.credit-- > 0;
  }

  /** Whether a program is probably at work in the directory. */
  boolean isBusy(long inode, long now) {
    Directory directory = directories.get(inode);
    return directory != null
        && directory.credit == MOST_CREDIT
        && now - directory.lastChange < BUSY_NANOS;
  }

  /** The service recalls the directory to evict files. */
  void onBorrowed(long inode) {
    Directory directory = directories.get(inode);
    if (directory != null) {
      directory.borrowed = directory.applied < 0 || directory.applied >= WORTHWHILE / 2;
    }
  }

  /** If so, the next eviction would only take its older files back. */
  boolean isBorrowed(long inode) {
    Directory directory = directories.get(inode);
    return directory != null && directory.borrowed;
  }

  void onReturned(long inode) {
    Directory directory = directories.get(inode);
    if (directory != null) {
      int doubled = Math.min(MOST_CHANGES, directory.needed * (directory.applied < 0 ? 1 : 2));
      directory.needed = directory.borrowed ? LEAST_CHANGES : doubled;
      directory.missed = directory.borrowed ? WORTHWHILE : 0;

      directory.applied = -1;
      directory.credit = 0;
    }
  }
}
