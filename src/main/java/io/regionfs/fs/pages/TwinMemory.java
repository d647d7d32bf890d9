package io.regionfs.fs.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.memory.AddressSpace;
import io.regionfs.base.restart.TwinFile;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Memory for twins, up to a fixed number of pages. For any thread. */
public final class TwinMemory implements AutoCloseable {

  private static final long MOST_OVERDRAFT_BYTES = 1 << 30;

  /** So much is kept free, so that reads go on while pages are dropped. */
  private static final int MOST_HEADROOM_PAGES = (64 << 20) / KernelPage.BYTES;

  /** So much is kept however short the host is of memory. */
  static final int LEAST_PAGES = (64 << 20) / KernelPage.BYTES;

  private final int mostPages;

  /** For reads that can wait no longer. Only its addresses are reserved. */
  private final int overdraftPages;

  /** Less than {@link #mostPages} while programs want the memory. */
  @GuardedBy("this")
  private int room;

  /** Changed under the monitor. */
  private volatile @Nullable PageSlab slab;

  @GuardedBy("this")
  private @Nullable TwinFile file;

  @GuardedBy("this")
  private int usedPages;

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private CompletableFuture<Void> free = CompletableFuture.completedFuture(null);

  TwinMemory(long bytes) {
    long addresses = AddressSpace.spareBytes() / 8;
    overdraftPages = (int) (Math.min(MOST_OVERDRAFT_BYTES, addresses) / KernelPage.BYTES);
    mostPages =
        (int) Math.min(Math.min(bytes, addresses) / KernelPage.BYTES, Integer.MAX_VALUE / 2);
    room = mostPages;
  }

  synchronized void limitTo(long bytes) {
    room = (int) Math.min(mostPages, Math.max(LEAST_PAGES, bytes / KernelPage.BYTES));
    if (usedPages < room) {
      free.complete(null);
    }
  }

  /**
   * Takes pages to fill the array, or as many as are free. Their content is undefined.
   *
   * @param pages gets the addresses
   * @param from the first index to fill
   * @return the index after the last one that was filled
   */
  synchronized int take(long[] pages, int from) {
    return take(pages, from, room);
  }

  /** As {@link #take}, beyond the room. */
  synchronized int overdraw(long[] pages, int from) {
    return take(pages, from, mostPages + overdraftPages);
  }

  @GuardedBy("this")
  private int take(long[] pages, int from, int limit) {
    int end = from + Math.max(0, Math.min(pages.length - from, limit - usedPages));
    if (end > from && slab == null) {
      slab = PageSlab.create(mostPages + overdraftPages, file);
    }
    int next = from;
    for (; next < end && slab != null; next++) {
      pages[next] = slab.take();
      if (pages[next] == 0) {
        break;
      }
    }
    usedPages += next - from;
    return next;
  }

  /** Called before the first page is taken. The caller closes the file, after this object. */
  synchronized void keepIn(TwinFile twins) {
    file = twins;
  }

  synchronized void saveTo(TwinFile target) throws IOException {
    if (slab != null) {
      slab.saveTo(target);
    }
  }

  /** As {@link TwinFile#label}, for a page that the caller has taken. */
  void label(long address, long inode, long page, int zeroedFrom) {
    Objects.requireNonNull(slab).label(address, inode, page, zeroedFrom);
  }

  /** Completes when a page may be free. */
  synchronized CompletableFuture<Void> whenFree() {
    if (usedPages >= room && free.isDone()) {
      free = new CompletableFuture<>();
    }
    return free;
  }

  /**
   * @param pages addresses; zeros are passed over
   */
  synchronized void give(long[] pages) {
    for (long page : pages) {
      if (page != 0 && slab != null) {
        slab.give(page);
        usedPages--;
      }
    }
    if (usedPages < room) {
      free.complete(null);
    }
    end();
  }

  /** Gives back the memory that has not been needed since the last call of this method. */
  void trim() {
    for (int chunks = unneeded(); chunks > 0; chunks--) {
      releaseOne();
    }
  }

  /** Gives back unused memory beyond the room at once. */
  void releaseExcess() {
    while (hasExcess()) {
      releaseOne();
    }
  }

  private synchronized boolean hasExcess() {
    return hasSpare() && room < mostPages && heldBytes() > (long) room * KernelPage.BYTES;
  }

  /** Whether {@link #trim} may find memory to give back. */
  synchronized boolean hasSpare() {
    return slab != null && slab.hasSpare();
  }

  private synchronized int unneeded() {
    return slab == null ? 0 : slab.unneeded();
  }

  private synchronized void releaseOne() {
    if (slab != null) {
      slab.releaseOne();
    }
  }

  /** Bytes of memory that are held, whether they are used or not. */
  synchronized long heldBytes() {
    return slab == null ? 0 : slab.heldBytes();
  }

  synchronized int usedPages() {
    return usedPages;
  }

  /** Whether pages should be given back now, because less than the headroom is free. */
  synchronized boolean isShort() {
    return usedPages > room - Math.max(1, Math.min(room / 8, MOST_HEADROOM_PAGES));
  }

  /**
   * Existing twins stay valid, and files may still be read. The memory is released with the last
   * twin.
   */
  @Override
  public synchronized void close() {
    closed = true;
    end();
  }

  @GuardedBy("this")
  private void end() {
    if (closed && usedPages == 0 && slab != null) {
      slab.close();
      slab = null;
    }
  }
}
