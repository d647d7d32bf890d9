package io.regionfs.fuse.cache.pages;

import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fuse.cache.own.OwnCalls;
import io.regionfs.fuse.cache.own.OwnDescriptors;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.LibC;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives the kernel a smaller size, or another mode or owner, of an open file. No notice can do
 * that, and the kernel may discard any answer. So the node calls statx(2) on its own mount until
 * the kernel has taken one. Thread-safe.
 */
final class ImposedAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(ImposedAttributes.class);

  private static final int ATTEMPTS = 20;

  /** The kernel takes no answer while this host truncates the file, or extends it through pages. */
  private static final long PATIENCE_NANOS = Duration.ofSeconds(2).toNanos();

  private static final long FIRST_PAUSE_NANOS = 100_000;
  private static final long LONGEST_PAUSE_NANOS = 10_000_000;

  enum Outcome {
    /** The kernel's size is small enough, or the file has grown again. */
    DONE,
    /** The kernel takes no size, because a change of this host waits for the pages being read. */
    BLOCKED,
    /** The mount point does not lead to this mount any more. */
    UNREACHED
  }

  private final PageInvalidator kernel;
  private final SizeGrowth growth;
  private final OwnCalls ownCalls;
  private final OwnDescriptors descriptors;
  private final Executor threads;

  /** The answers for the node's own GETATTR requests, by the thread that causes them. */
  private final Map<Integer, Supplier<Attributes>> answers = new ConcurrentHashMap<>();

  ImposedAttributes(
      PageInvalidator kernel, SizeGrowth growth, OwnCalls ownCalls, Executor threads) {
    this.kernel = kernel;
    this.growth = growth;
    this.ownCalls = ownCalls;
    this.descriptors = ownCalls.descriptors;
    this.threads = threads;
  }

  /**
   * Imposes the attributes. Waits as {@link PageInvalidator#drop} does.
   *
   * @param always also if the kernel's size does not exceed the home's
   */
  void impose(CachedFile file, Supplier<Attributes> atHome, boolean always) {
    var unused =
        withInode(
            file,
            inode -> {
              if (always) {
                ask(file, inode, atHome, ATTEMPTS);
              }
              return repeat(
                  file,
                  () -> {
                    long size = atHome.get().size();
                    if (observe(file, inode) > size) {
                      growth.dropPageAt(file, size);
                      ask(file, inode, atHome, 1);
                    }
                    return observe(file, inode) <= size;
                  });
            });
  }

  /**
   * For a READ that has met the end of the file. It cannot wait for the end of a GETATTR: the
   * kernel sets the size first, and then waits for the pages that are being read.
   */
  Outcome shorten(CachedFile file, Supplier<Attributes> atHome, long end) {
    return withInode(
        file,
        inode ->
            repeat(
                file,
                () -> {
                  long size = observe(file, inode);
                  if (file.size.most() <= end) {
                    return true;
                  }
                  long now = atHome.get().size();
                  if (now <= end && size > end) {
                    growth.dropPageAt(file, now);
                    askAside(file, inode, atHome);
                  }
                  return now > end;
                }));
  }

  /** Returns whether an attempt has succeeded in time. EINTR. */
  private static boolean repeat(CachedFile file, BooleanSupplier attempt) {
    long deadline = System.nanoTime() + PATIENCE_NANOS;
    for (long pause = FIRST_PAUSE_NANOS;
        !attempt.getAsBoolean();
        pause = Math.min(LONGEST_PAUSE_NANOS, 2 * pause)) {
      if (System.nanoTime() - deadline > 0) {
        LOG.debug("The kernel does not take the size of inode {}", file.inode);
        return false;
      }
      if (Thread.currentThread().isInterrupted()) {
        throw new FsException(Errno.EINTR, "interrupted at the size of inode " + file.inode);
      }
      LockSupport.parkNanos(pause);
    }
    return true;
  }

  private long observe(CachedFile file, int inode) {
    return file.size.observe(() -> descriptors.known(inode).size(), kernel::waitsForPage);
  }

  private void askAside(CachedFile file, int inode, Supplier<Attributes> atHome) {
    int own = descriptors.duplicate(inode);
    if (own >= 0) {
      threads.execute(
          () -> {
            ask(file, own, atHome, 1);
            descriptors.close(own);
          });
    }
  }

  private void ask(CachedFile file, int inode, Supplier<Attributes> atHome, int attempts) {
    int self = LibC.INSTANCE.gettid();
    answers.put(
        self,
        () -> {
          Attributes now = atHome.get();
          long size = Math.min(now.size(), descriptors.known(inode).size()); // growth needs a drop
          return now.with(new RegionStat(size, now.allocatedBytes(), now.mtime(), now.ctime()));
        });
    try {
      file.size.lower(
          () -> {
            var unused = descriptors.refresh(inode, attempts, OwnDescriptors.Stat::equals);
          });
    } finally {
      answers.remove(self);
    }
  }

  /** Runs the work, which returns whether it is done, with a descriptor of the kernel's inode. */
  private Outcome withInode(CachedFile file, IntPredicate work) {
    return kernel.whileWaiting(
        Outcome.UNREACHED,
        () -> {
          int descriptor = ownCalls.openFile(file.inode);
          if (descriptor < 0) {
            LOG.debug("The kernel's inode {} cannot be reached", file.inode);
            return Outcome.UNREACHED;
          }
          try {
            return work.test(descriptor) ? Outcome.DONE : Outcome.BLOCKED;
          } finally {
            descriptors.close(descriptor);
          }
        });
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  @Nullable Attributes answerFor(int thread) {
    Supplier<Attributes> answer =
        answers.isEmpty() ? null : answers.get(descriptors.callerOf(thread));
    return answer == null ? null : answer.get();
  }
}
