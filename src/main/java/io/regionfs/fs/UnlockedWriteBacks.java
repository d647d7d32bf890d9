package io.regionfs.fs;

import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.pages.InodePages;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a borrower's timed write-backs apart from its file locks. A write-back under a lock would
 * put half of an update into the file, which stays there if the lock is lost.
 *
 * <p>A write-back announces itself and then looks for locks. A lock is recorded and then looks for
 * a write-back. So at least one of them finds the other. Thread-safe, without locks.
 */
final class UnlockedWriteBacks {
  private static final Logger LOG = LoggerFactory.getLogger(UnlockedWriteBacks.class);

  /** It outlasts the lease of a silent home. */
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private final Environment environment;
  private final HeldLocks locks;
  private final Map<InodePages, CompletableFuture<Void>> running = new ConcurrentHashMap<>();

  UnlockedWriteBacks(Environment environment, HeldLocks locks) {
    this.environment = environment;
    this.locks = locks;
  }

  /**
   * False if this host has a lock on the file; otherwise {@link #end} has to follow. One write-back
   * of a file runs at a time.
   */
  boolean tryBegin(InodePages pages) {
    running.put(pages, new CompletableFuture<>());
    boolean unlocked = locks.of(pages.inode()).equals(HeldLocks.State.NONE);
    if (!unlocked) {
      end(pages);
    }
    return unlocked;
  }

  /** Does nothing if no write-back has begun. */
  void end(InodePages pages) {
    CompletableFuture<Void> ended = running.remove(pages);
    if (ended != null) {
      ended.complete(null);
    }
  }

  /** For a lock that {@link HeldLocks} has already, before its program goes on. EINTR. */
  void awaitEnd(InodePages pages) {
    CompletableFuture<Void> ended = running.get(pages);
    try {
      if (ended != null && !environment.await(ended, PATIENCE)) {
        LOG.warn(
            "A lock of inode {} begins during a write-back that takes more than {} s",
            pages.inode(),
            PATIENCE.toSeconds());
      }
    } catch (InterruptedException e) {
      throw FsException.interruptedWhile("waiting for a write-back of inode " + pages.inode())
          .apply(e);
    }
  }
}
