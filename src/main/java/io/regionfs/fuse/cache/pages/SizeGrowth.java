package io.regionfs.fuse.cache.pages;

import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fuse.cache.pages.KernelSize.Padding;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Drops padding before the kernel's size grows over it ({@link KernelSize}). The ways differ in
 * what the kernel holds while it waits for the answer. Thread-safe.
 */
final class SizeGrowth {
  private static final Duration PATIENT = Duration.ofSeconds(2);

  /** For a wait that may be for the waiting request itself. */
  private static final Duration BRIEF = Duration.ofMillis(50);

  private static final long POLL_MICROS = 200;

  private final PageInvalidator kernel;
  private final Executor threads;

  SizeGrowth(PageInvalidator kernel, Executor threads) {
    this.kernel = kernel;
    this.threads = threads;
  }

  /**
   * Makes the kernel's size at least this. Waits as {@link PageInvalidator#drop} does.
   *
   * @return false if the size is outdated: see {@link KernelSize#raise}
   */
  boolean raise(CachedFile file, long size, long since) {
    return file.size.raise(
        size,
        since,
        PATIENT,
        padding -> drop(file, padding),
        () -> kernel.raiseSize(file.inode.value(), size));
  }

  /**
   * Lets no earlier size arrive after this host's truncation. The kernel would wait for a READ to
   * finish the truncation, and that READ for a smaller size.
   */
  void onTruncated(CachedFile file) {
    long deadline = System.nanoTime() + PATIENT.toNanos();
    for (int sender : file.size.onTruncated()) {
      while (file.size.isSending(sender)
          && !kernel.waitsForPage(sender)
          && System.nanoTime() - deadline < 0) {
        LockSupport.parkNanos(this, TimeUnit.MICROSECONDS.toNanos(POLL_MICROS));
      }
    }
  }

  /** Before the answer to a change that holds no page. */
  void beforeAnswer(CachedFile file, long size, int thread) {
    file.size.beforeAnswer(size, thread, PATIENT, padding -> drop(file, padding));
  }

  private boolean drop(CachedFile file, Padding padding) {
    kernel.dropStale(file.inode.value(), padding.from(), Long.MAX_VALUE);
    return true;
  }

  /**
   * Before the answer to SETATTR or FALLOCATE. The kernel then zeroes what lies between its old
   * size and this one, where other hosts may have written; so the size is raised first. Until the
   * answer, the kernel may neither write a changed page back nor take a smaller size, so no locked
   * page is awaited.
   */
  void beforeResized(CachedFile file, long size, int thread) {

    dropPageAt(file, size);
    boolean grows = size > file.size.most();
    file.size.beforeAnswer(
        size, thread, BRIEF, padding -> dropAside(file, padding.from(), Long.MAX_VALUE, true));
    if (grows && file.hasPages) {
      raiseAside(file, size);
    }
  }

  /** Only for a size that {@link #beforeResized} has prepared. */
  void raiseAside(CachedFile file, long size) {
    boolean unused = aside(() -> kernel.raiseSize(file.inode.value(), size), () -> true);
  }

  /** When the home has a write that went through the pages: see {@link RecentReads}. */
  void dropReadMeanwhile(CachedFile file, long offset, long end, int thread, long request) {
    if (file.reads.mayOverlap(offset, end, thread)) {
      dropWritten(file, offset, end, request);
    }
  }

  /** Before the answer to that write. It has filled the padding in its own range. */
  void beforeWritten(CachedFile file, long offset, long end, int thread, long request) {
    file.size.beforeAnswer(
        end,
        thread,
        BRIEF,
        padding -> {
          if (padding.from() < offset) {
            dropWritten(file, padding.from(), end, request);
          }
          return false;
        });
    file.reads.clear();
  }

  /** The write holds its last page if the kernel did not have that before. */
  private void dropWritten(CachedFile file, long from, long end, long request) {
    long lastPage = (end - 1) & -Memory.pageBytes();
    if (from < lastPage) {
      boolean unused = dropAside(file, from, lastPage - from, false);
    }
    boolean unused =
        aside(
            () -> kernel.dropStale(file.inode.value(), lastPage, 1),
            () -> !file.reads.isReadDuring(request, lastPage));
  }

  /**
   * Before the kernel takes a smaller size. It would zero the rest of that page under a reader that
   * waits for the next one, and copies both when the file has grown again.
   */
  void dropPageAt(CachedFile file, long size) {
    if (file.hasPages && size < file.size.most() && size % Memory.pageBytes() != 0) {
      boolean unused = dropAside(file, size, 1, true);
    }
  }

  /** For the handler of a READ. Those of later pages do not wait for it. */
  void dropAfter(CachedFile file, PageRead read) {
    boolean unused = dropAside(file, read.end(), Long.MAX_VALUE, false);
    file.size.onDroppedAfter(read);
  }

  private boolean dropAside(CachedFile file, long offset, long length, boolean mayBeHeld) {
    return aside(() -> kernel.dropStale(file.inode.value(), offset, length), () -> mayBeHeld);
  }

  /**
   * Sends a notice in another thread, and returns whether that has ended.
   *
   * @param mayBeHeld the wait ends when that thread has to wait for a page
   */
  private boolean aside(Runnable notice, BooleanSupplier mayBeHeld) {
    AtomicInteger sender = new AtomicInteger();
    CountDownLatch done = new CountDownLatch(1);
    threads.execute(
        () -> {
          sender.set(LibC.INSTANCE.gettid());
          notice.run();
          done.countDown();
        });
    long deadline = System.nanoTime() + PATIENT.toNanos();
    try {
      while (!done.await(POLL_MICROS, TimeUnit.MICROSECONDS)) {

        if (System.nanoTime() - deadline > 0
            || (mayBeHeld.getAsBoolean() && kernel.waitsForPage(sender.get()))) {
          return false;
        }
      }
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
