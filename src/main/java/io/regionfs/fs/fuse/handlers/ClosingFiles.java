package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Open files whose locks may be about to end. The locks of flock(2) and of an open file description
 * end with RELEASE, for which close(2) does not wait. It does wait for FLUSH, but that does not say
 * whether the descriptor was the last one. So a request that meets a lock soon after such a FLUSH
 * waits for the RELEASE that may follow.
 *
 * <p>A sealed file sends no FLUSH, so it may have been closed at any time. Safe for use by many
 * threads.
 */
final class ClosingFiles {
  /** If no RELEASE has come so long after a FLUSH, the file has another descriptor. */
  static final Duration GRACE = Duration.ofMillis(100);

  /** A RELEASE that takes longer waits for a metadata service that is away. */
  private static final Duration LONGEST_RELEASE = Duration.ofSeconds(10);

  private final Duration grace;

  /** By inode and handle. The inner maps are replaced, never changed. */
  private final Map<InodeId, Map<Long, Closing>> byInode = new ConcurrentHashMap<>();

  private static final class Closing {
    final CountDownLatch released = new CountDownLatch(1);

    /** Until when a request waits for it, by {@link System#nanoTime}. */
    volatile long deadline = System.nanoTime();

    volatile boolean releasing;

    /** Whether it has locks, and has perhaps been closed without a FLUSH. */
    volatile BooleanSupplier unflushed = () -> false;
  }

  ClosingFiles(Duration grace) {
    this.grace = grace;
  }

  /** A descriptor of an open file that still has locks was closed. */
  void onFlush(InodeId inode, long handle) {
    expect(inode, handle, false);
  }

  /** An open file that sends no FLUSH is about to get a lock. {@link #onReleased} must follow. */
  void onUnflushed(InodeId inode, long handle, BooleanSupplier hasLocks) {
    update(inode, handle, closing -> closing.unflushed = hasLocks);
  }

  /** The release of an open file that has locks begins. {@link #onReleased} must follow. */
  void onRelease(InodeId inode, long handle) {
    expect(inode, handle, true);
  }

  private void expect(InodeId inode, long handle, boolean releasing) {
    update(
        inode,
        handle,
        closing -> {
          closing.deadline = System.nanoTime() + (releasing ? LONGEST_RELEASE : grace).toNanos();
          closing.releasing = releasing;
        });
  }

  private void update(InodeId inode, long handle, Consumer<Closing> change) {
    byInode.compute(
        inode,
        (key, known) -> {
          Map<Long, Closing> next = known == null ? new HashMap<>() : new HashMap<>(known);
          change.accept(next.computeIfAbsent(handle, absent -> new Closing()));
          return next;
        });
  }

  boolean hasAny(InodeId inode) {
    return byInode.containsKey(inode);
  }

  void onReleased(InodeId inode, long handle) {
    byInode.computeIfPresent(
        inode,
        (key, known) -> {
          Map<Long, Closing> next = new HashMap<>(known);
          Closing closing = next.remove(handle);
          if (closing != null) {
            closing.released.countDown();
          }
          return next.isEmpty() ? null : next;
        });
  }

  /**
   * Asks about a lock through an open file. After a conflict it asks again, if another open file
   * that was closed before turns out to be released.
   */
  <T> T ask(InodeId inode, long handle, Supplier<T> question, Predicate<T> isConflict) {
    List<Closing> others =
        byInode.getOrDefault(inode, Map.of()).entrySet().stream()
            .filter(other -> other.getKey() != handle)
            .map(Map.Entry::getValue)
            .toList();
    long latest = System.nanoTime() + grace.toNanos();
    T answer = question.get();
    for (Closing other : others) {
      if (isConflict.test(answer) && awaitRelease(other, latest)) {
        answer = question.get();
      }
    }
    return answer;
  }

  /** For a request of another host: waits for the releases that may follow earlier closes. */
  void awaitReleases(InodeId inode) {
    awaitReleases(inode, handle -> true);
  }

  /** The same for some of the file's handles. */
  void awaitReleases(InodeId inode, Predicate<Long> handles) {
    long latest = System.nanoTime() + grace.toNanos();
    byInode.getOrDefault(inode, Map.of()).entrySet().stream()
        .filter(other -> handles.test(other.getKey()))
        .forEach(other -> awaitRelease(other.getValue(), latest));
  }

  /**
   * @param latest no release that begins later can belong to a close from before the request
   */
  private static boolean awaitRelease(Closing closing, long latest) {
    try {
      long now = System.nanoTime();
      long end = closing.unflushed.getAsBoolean() ? latest : closing.deadline;
      if (closing.released.await(Math.min(end - now, latest - now), TimeUnit.NANOSECONDS)) {
        return true;
      }
      long left = closing.releasing ? closing.deadline - System.nanoTime() : 0;
      return closing.released.await(left, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while a file with locks was being closed", e);
    }
  }
}
