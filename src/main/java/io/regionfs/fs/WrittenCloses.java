package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.PartialLeases;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.threads.Environment;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.function.Predicate;

/**
 * Holds back the closes of files that this node has made in shared directories, and sends many in
 * one command. Until then their write sessions last, so every host gets size and times from the
 * home, and none gets a lease.
 *
 * <p>A close waits only while this node has the partial lease that came with the file. So the file
 * has its name. Thread-safe; {@link #sending} is taken before the locks of inodes, and nothing
 * under the monitor.
 */
final class WrittenCloses {

  /** So many closes are sent without further delay. */
  private static final int BATCH = 32;

  /** Further closes wait for the service, so that the queue cannot grow while it is away. */
  private static final int MOST = 2_000;

  private final Metadata metadata;
  private final CloseQueue closeQueue;

  /** Held while closes that have left the queue are not committed. */
  private final Lock sending;

  @GuardedBy("this")
  private final Set<OpenInode> queue = new LinkedHashSet<>();

  @GuardedBy("this")
  private boolean scheduled;

  WrittenCloses(Environment environment, Metadata metadata, CloseQueue closeQueue) {
    this.sending = environment.newLock();
    this.metadata = metadata;
    this.closeQueue = closeQueue;
  }

  /** Returns false if the caller has to settle the inode now. */
  boolean add(OpenInode inode) {
    if (!metadata.hasPartialLease(inode.id()) || inode.isSealPending()) {
      return false;
    }
    boolean first;
    boolean full;
    synchronized (this) {
      if (queue.size() >= MOST) {
        return false;
      }
      full = queue.add(inode) && queue.size() == BATCH;
      first = !scheduled;
      scheduled = true;
    }
    if (first) {
      closeQueue.after(PartialLeases.SERIES, this::sendDue);
    }
    if (full) {
      closeQueue.soon(this::sendInBackground);
    }
    return true;
  }

  private void sendDue() {
    synchronized (this) {
      scheduled = false;
    }
    sendInBackground();
  }

  private void sendInBackground() {
    try {
      sendAll();
    } catch (FsException e) {
      Thread.currentThread().interrupt(); // the node ends, and closes all files itself
    }
  }

  /** Returns when the closes so far are committed, or left to the retries of {@link CloseQueue}. */
  void sendAll() {
    try {
      sending.lockInterruptibly();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while files were being closed", e);
    }
    try {
      closeQueue.settleAll(take(inode -> true));
    } finally {
      sending.unlock();
    }
  }

  /** Closes the files that have changed since they were queued: they may have lost their names. */
  void sendChanged() {
    closeQueue.settleAll(take(inode -> !metadata.hasPartialLease(inode.id())));
  }

  /** For the end of the node. */
  void sendRest() {
    closeQueue.settleAll(take(inode -> true));
  }

  private synchronized List<OpenInode> take(Predicate<OpenInode> due) {
    if (queue.isEmpty()) {
      return List.of();
    }
    List<OpenInode> taken = queue.stream().filter(due).toList();
    taken.forEach(queue::remove);
    return taken;
  }
}
