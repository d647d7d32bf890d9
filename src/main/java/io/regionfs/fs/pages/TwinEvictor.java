package io.regionfs.fs.pages;

import io.regionfs.model.InodeId;
import io.regionfs.restart.TwinFile;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the twins of all files within their memory. Before memory runs out, a thread has the kernel
 * drop the pages that it got the longest ago. If memory runs out all the same, a page gets no twin.
 */
public final class TwinEvictor implements Twins.Taker, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TwinEvictor.class);
  private static final int MOST_PAGES_AT_ONCE = 2048;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** Memory that was not needed for this long is given back. */
  private static final Duration TRIM = Duration.ofSeconds(1);

  private final TwinMemory memory;
  private final Set<InodePages> watched = ConcurrentHashMap.newKeySet();
  private final Thread thread;
  private volatile @Nullable PageDropper kernel;
  private volatile @Nullable Consumer<InodePages> watch;
  private volatile boolean closed;
  private volatile boolean warned;

  public TwinEvictor(long bytes) {
    memory = new TwinMemory(bytes);
    thread = DaemonThreads.create(this::run, "page-keeper");
    thread.start();
  }

  /** Sets the object that drops the kernel's pages. To be called before the kernel gets any. */
  public void kernel(PageDropper listener) {
    kernel = listener;
  }

  /** Sets a listener, which is told of each file of which the kernel gets pages. */
  public void tell(Consumer<InodePages> listener) {
    watch = listener;
  }

  /** The kernel is about to get pages of this file. */
  void given(InodePages pages) {
    Consumer<InodePages> told = watch;
    if (told != null) {
      told.accept(pages);
    }
  }

  /**
   * Has the kernel drop all pages of a file. See {@link PageDropper#dropPages} for who may call it.
   */
  public void drop(InodePages pages) {
    drop(pages, 0, Long.MAX_VALUE);
  }

  /** The same with the pages of a range. */
  public void drop(InodePages pages, long from, long to) {
    PageDropper listener = kernel;
    if (listener != null) {
      pages.drop(listener, from, to);
    }
  }

  /** Says whether pages of this file may have twins, so that dropping them frees memory. */
  void watch(InodePages pages, boolean now) {
    if (now) {
      watched.add(pages);
    } else {
      watched.remove(pages);
    }
  }

  /**
   * Takes memory for twins, and waits for it if there is too little.
   *
   * @param twins is filled with addresses, and with 0 where there was no memory in time
   */
  void take(InodePages pages, long[] twins, Duration patience) {
    long deadline = System.nanoTime() + patience.toNanos();
    int taken = 0;
    do {
      taken = memory.take(twins, taken);
      if (memory.isShort()) {
        wake();
      }
    } while (taken < twins.length && memory.awaitSome(deadline));
    Arrays.fill(twins, taken, twins.length, 0);
    if (taken < twins.length && !warned) {
      warned = true;
      LOG.warn(
          "too little memory to remember the mapped pages of inode {} and others: pages of it are"
              + " written back whole",
          pages.inode());
    }
  }

  /** From now on twins outlive the process. Called before the kernel gets any page. */
  public void keepIn(TwinFile file) {
    memory.keepIn(file);
  }

  /** Copies all twins to a file. Called while no request is served. */
  public void saveTo(TwinFile file) throws IOException {
    memory.saveTo(file);
  }

  Twins.Labels labelsOf(InodeId inode) {
    return (address, page, zeroedFrom) -> memory.label(address, inode.value(), page, zeroedFrom);
  }

  @Override
  public void give(long[] twins) {
    memory.give(twins);
  }

  private synchronized void wake() {
    notifyAll();
  }

  private void run() {
    long trimmed = System.nanoTime();
    while (!closed) {
      try {
        if (!dropSome()) {
          rest();
        }
        if (System.nanoTime() - trimmed > TRIM.toNanos()) {
          memory.trim();
          trimmed = System.nanoTime();
        }
      } catch (InterruptedException e) {
        return;
      } catch (RuntimeException e) {
        LOG.error("pages could not be dropped", e);
      }
    }
  }

  private synchronized void rest() throws InterruptedException {
    long deadline = System.nanoTime() + TRIM.toNanos();
    for (long left = TRIM.toNanos();
        left > 0 && !closed && !memory.isShort();
        left = deadline - System.nanoTime()) {
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
  }

  /** Drops pages if memory is short. Returns false if there is nothing to do. */
  private boolean dropSome() throws InterruptedException {
    PageDropper listener = kernel;
    if (listener == null || !memory.isShort()) {
      return false;
    }
    boolean any = false;
    for (InodePages pages : watched) {
      any |= pages.dropEldest(listener, MOST_PAGES_AT_ONCE);
      if (closed || !memory.isShort()) {
        return true;
      }
    }
    if (!any) {
      Thread.sleep(10); // the memory belongs to reads in progress
    }
    return true;
  }

  /** Drops no more pages. Files may still be read. */
  @Override
  public void close() {
    closed = true;
    wake();
    boolean interrupted = Thread.interrupted();
    try {
      thread.join(PATIENCE.toMillis());
    } catch (InterruptedException e) {
      interrupted = true;
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    memory.close();
  }
}
