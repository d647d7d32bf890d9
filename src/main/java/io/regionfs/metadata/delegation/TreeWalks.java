package io.regionfs.metadata.delegation;

import io.regionfs.metadata.state.DelegatedNamespace;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * Notices from recalls that another node walks through a delegated tree. Each return costs that
 * node a recall and a commit, so the directories that it is about to need are returned together:
 *
 * <ul>
 *   <li>when a second directory with the same parent is recalled, the others there;
 *   <li>when a directory in one of these is recalled, everything below them.
 * </ul>
 *
 * <p>A node that only follows a path, or lists one directory, leaves the rest of the tree
 * delegated. Not safe for use by several threads.
 */
final class TreeWalks {
  /** A recall after a longer pause belongs to another walk. */
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Other recalls wait while the kernel drops what it has cached of these. */
  private static final int MOST_AT_ONCE = 256;

  private static final int MOST_REMEMBERED = 100_000;

  /** The parents of the recalled directories. */
  private final Set<Long> parents = new HashSet<>();

  /** The directories that were returned together. */
  private final Set<Long> walked = new HashSet<>();

  private long lastRecall;

  /**
   * The directories to return with a recalled inode.
   *
   * @param now as {@link System#nanoTime}
   */
  List<Long> alsoNeeded(DelegatedNamespace names, long recalled, long now) {
    long parent = names.parentOf(recalled);
    if (parent == 0 || parent == recalled) {
      return List.of();
    }
    if (now - lastRecall > PAUSE_NANOS || parents.size() + walked.size() > MOST_REMEMBERED) {
      parents.clear();
      walked.clear();
    }
    lastRecall = now;
    if (walked.contains(parent)) {
      return take(names, directory -> walked.contains(names.firstAbsentAbove(directory)));
    }
    return parents.add(parent)
        ? List.of()
        : take(names, directory -> names.parentOf(directory) == parent);
  }

  private List<Long> take(DelegatedNamespace names, LongPredicate needed) {
    List<Long> taken =
        names.directories().stream().filter(needed::test).limit(MOST_AT_ONCE).toList();
    walked.addAll(taken);
    return taken;
  }
}
