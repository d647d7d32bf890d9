package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.processes.ThreadState;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** All that {@link KernelFileUpdater} does to one inode of the kernel, and its time and threads. */
interface Kernel {
  /** Whether the write-back of the last page zeroes all beyond the size, as from Linux 6.17. */
  boolean zeroesAtWriteBack();

  /** Writes back and drops pages. Waits for those that are locked. */
  void drop(long from, long to);

  /** Drops all pages, and also waits for the write-backs that have begun. */
  void dropAllAndAwaitWriteBacks();

  /** Makes the size at least this, and then waits for the last page if that is locked. */
  void raise(long size);

  /** Makes the kernel discard the attributes of all requests in progress. */
  void discardAnswers();

  /** Waits for the write-back of a page, but begins none. Returns false if it cannot. */
  boolean tryAwaitWriteBack(long offset);

  /** Discards the answers too, and runs the work if the inode can be reached. */
  Reach reach(Consumer<Inode> work);

  enum Reach {
    DONE,
    /** A program holds a lock on the way. A later attempt may succeed. */
    LATE,
    /** The mount is detached, covered or being closed. */
    IMPOSSIBLE
  }

  /** The inode, from the side of programs. */
  interface Inode {
    /** Waits for no request and no lock of the kernel. */
    long size();

    /** Runs {@link KernelFile#observe} with {@link #size}. */
    long observeFor(KernelFile state);

    /**
     * Returns a stat(2) whose answer has these attributes, and at most this size. Any thread may
     * run it, once.
     */
    Runnable asking(Attributes told, LongSupplier size, int attempts);
  }

  long now();

  int currentThread();

  ThreadState stateOf(int thread);

  void execute(Runnable task);

  /** EINTR. */
  void sleep(Duration time);

  /** Returns whether the future is complete. An interrupt stays set, and does not end the wait. */
  boolean await(CompletableFuture<?> future, long nanos);
}
