package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.PartialLeases;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Keeps the write sessions of files that programs open again and again, so that these opens and
 * closes cost no call. A session stays only under a partial lease, and ends when no program has
 * closed the file for {@link PartialLeases#SERIES}. Thread-safe; nothing waits under the monitor.
 */
final class IdleSessions implements AutoCloseable {
  private static final int MOST = 32;

  private final Environment environment;
  private final Metadata metadata;
  private final CloseQueue closeQueue;

  /** A close waits for its file's home, so each has a thread. */
  private final Workers workers;

  /** When each session ends, by {@link Environment#nanos}. */
  @GuardedBy("this")
  private final Map<OpenInode, Long> ends = new LinkedHashMap<>();

  /** The calls of {@link #endIfDue} that are scheduled or running. */
  @GuardedBy("this")
  private int tasks;

  IdleSessions(Environment environment, Metadata metadata, CloseQueue closeQueue) {
    this.environment = environment;
    this.metadata = metadata;
    this.closeQueue = closeQueue;
    this.workers = new Workers(environment, "regionfs-closing", MOST);
  }

  /** A local open has ended. Returns false if the caller has to settle the inode now. */
  boolean keep(OpenInode inode, boolean write) {
    if (!metadata.hasPartialLease(inode.id()) || inode.isSealPending()) {
      return false;
    }
    synchronized (this) {
      if (write
          && (ends.containsKey(inode) || tasks < MOST)
          && ends.put(inode, environment.nanos() + PartialLeases.SERIES.toNanos()) == null) {
        schedule(inode, PartialLeases.SERIES);
      }
      return ends.containsKey(inode);
    }
  }

  @GuardedBy("this")
  private void schedule(OpenInode inode, Duration delay) {
    tasks++;
    workers.schedule(delay, () -> endIfDue(inode));
  }

  private void endIfDue(OpenInode inode) {
    try {
      if (takeIfDue(inode)) {
        closeQueue.settle(inode);
      }
    } finally {
      synchronized (this) {
        tasks--;
      }
    }
  }

  private synchronized boolean takeIfDue(OpenInode inode) {
    long now = environment.nanos();
    long left = ends.getOrDefault(inode, now) - now;
    if (left > 0) {
      schedule(inode, Duration.ofNanos(left));
    }
    return left <= 0 && ends.remove(inode) != null;
  }

  /** Ends the sessions of files that have changed meanwhile: they may have lost their names. */
  void endChanged() {
    takeChanged().forEach(closeQueue::settle);
  }

  private synchronized List<OpenInode> takeChanged() {
    if (ends.isEmpty()) {
      return List.of();
    }
    List<OpenInode> changed =
        ends.keySet().stream().filter(inode -> !metadata.hasPartialLease(inode.id())).toList();
    changed.forEach(ends::remove);
    return changed;
  }

  /** The caller ends the sessions that are left. */
  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
