package io.regionfs.delegation;

import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Decides when this node asks the service for an existing directory: at the second change in it
 * within some seconds. One change alone is not worth the transfer of what is in the directory. Not
 * safe for use by several threads.
 *
 * <p>A directory that this node has returned for a command of its own (a rename to another
 * directory, for example) is asked for again after a pause, which grows each time.
 */
final class AskingTimes {
  private static final long TOGETHER = Duration.ofSeconds(10).toNanos();
  private static final int GROWTH = 4;

  /** The longest pause, in first pauses. */
  private static final int MOST_GROWTH = 300;

  private static final int MOST = 10_000;

  private static final class Directory {
    private boolean changed;
    private long lastChange;
    private long pause;
    private long notBefore;
  }

  /** The least recently changed one is the first. */
  private final Map<Long, Directory> directories =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Long, Directory> eldest) {
          return size() > MOST;
        }
      };

  private final long firstPause;

  /**
   * @param firstPause the first pause after a return
   */
  AskingTimes(Duration firstPause) {
    this.firstPause = firstPause.toNanos();
  }

  private Directory directory(long inode, long now) {
    return directories.computeIfAbsent(
        inode,
        id -> {
          Directory fresh = new Directory();
          fresh.notBefore = now;
          return fresh;
        });
  }

  /** This node is about to change a directory that it has not for itself. Whether to ask for it. */
  boolean onChange(long inode, long now) {
    Directory directory = directory(inode, now);
    boolean again = directory.changed && now - directory.lastChange < TOGETHER;
    directory.changed = true;
    directory.lastChange = now;
    return again && now - directory.notBefore >= 0;
  }

  /** The directory cannot be had now. */
  void refused(long inode, long pauseNanos, long now) {
    directory(inode, now).notBefore = now + pauseNanos;
  }

  /** This node has returned directories because a command of its own needed that. */
  void returned(Collection<Long> inodes, long now) {
    for (long inode : inodes) {
      Directory directory = directory(inode, now);
      boolean first = directory.pause == 0 || now - directory.notBefore > directory.pause;
      directory.pause =
          first ? firstPause : Math.min(MOST_GROWTH * firstPause, GROWTH * directory.pause);
      directory.notBefore = now + directory.pause;
    }
  }
}
