package io.regionfs.fs.pages;

import io.regionfs.posix.HugePages;
import io.regionfs.posix.KernelPage;
import io.regionfs.posix.LibC;
import io.regionfs.restart.TwinFile;
import java.io.IOException;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Allocates pages in one reserved range of addresses. The lowest free page is taken first. The
 * range gets memory in chunks, which are huge pages where the kernel has some. A chunk without used
 * pages keeps its memory until {@link #releaseOne} releases it. Not for several threads.
 *
 * <p>This is not done by a heap, because a heap returns pages to the kernel one by one. Each of
 * them then costs a page fault when it is used again.
 */
public final class PageSlab implements AutoCloseable {

  private static final LibC C = LibC.INSTANCE;
  private static final int CHUNK_PAGES = (int) (HugePages.BYTES / KernelPage.BYTES);
  private static final int MADV_DONTNEED = 4;
  private static final int MADV_HUGEPAGE = 14;

  private final long mapping;
  private final long mappingBytes;

  /** The first page; a multiple of the size of a huge page. */
  private final long base;

  private final BitSet free;

  /** No page below is free. */
  private int freeFrom;

  /** For each chunk, how many pages are in use. {@link #held} says whether it may hold memory. */
  private final int[] used;

  private final BitSet held;

  /**
   * How many chunks hold memory but have no used page. {@link #leastSpare} is the lowest value
   * since the last call of {@link #unneeded}.
   */
  private int spare;

  private int leastSpare;

  /** The labels of all chunks, as {@link TwinFile} has them. */
  private final long labels;

  /** Null: chunks are anonymous memory. */
  private final @Nullable TwinFile file;

  private PageSlab(long mapping, long mappingBytes, int pages, @Nullable TwinFile file) {
    this.file = file;
    this.mapping = mapping;
    this.mappingBytes = mappingBytes;
    this.base = (mapping + HugePages.BYTES - 1) / HugePages.BYTES * HugePages.BYTES;
    int chunks = (pages + CHUNK_PAGES - 1) / CHUNK_PAGES;
    labels = base + chunks * HugePages.BYTES;
    free = new BitSet(pages);
    free.set(0, pages);
    used = new int[chunks];
    held = new BitSet(chunks);
  }

  /**
   * @throws OutOfMemoryError if the range of addresses cannot be reserved
   */
  static PageSlab create(int pages, @Nullable TwinFile file) {
    int chunks = (pages + CHUNK_PAGES - 1) / CHUNK_PAGES;
    long bytes = (chunks + 1) * HugePages.BYTES + chunks * TwinFile.LABELS_BYTES;
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE;
    long mapping = C.mmap(0, bytes, LibC.PROT_READ | LibC.PROT_WRITE, flags, -1, 0);
    if (mapping == -1) {
      throw new OutOfMemoryError("mmap of " + bytes + " bytes: errno " + LibC.errno());
    }
    PageSlab slab = new PageSlab(mapping, bytes, pages, file);
    // Only advice: a kernel without huge pages refuses it.
    int unused = C.madvise(slab.base, chunks * HugePages.BYTES, MADV_HUGEPAGE);
    return slab;
  }

  /** Takes a page, whose content is undefined. Returns its address; 0 if no page is free. */
  long take() {
    int page = free.nextSetBit(freeFrom);
    if (page < 0) {
      return 0;
    }
    free.clear(page);
    freeFrom = page + 1;
    int chunk = page / CHUNK_PAGES;
    if (used[chunk]++ == 0) {
      if (held.get(chunk)) {
        spare--;
        leastSpare = Math.min(leastSpare, spare);
      } else {
        held.set(chunk);
        if (file != null && !file.map(chunk, labelsOf(chunk), pagesOf(chunk))) {
          file.unmap(chunk, labelsOf(chunk), pagesOf(chunk)); // these twins end with the process
        }
      }
    }
    return base + (long) page * KernelPage.BYTES;
  }

  private long labelsOf(int chunk) {
    return labels + chunk * TwinFile.LABELS_BYTES;
  }

  private long pagesOf(int chunk) {
    return base + chunk * HugePages.BYTES;
  }

  /**
   * As {@link TwinFile#label}. Unlike the other methods, any thread may call it for a page that it
   * has taken.
   */
  void label(long address, long inode, long number, int zeroedFrom) {
    int page = (int) ((address - base) / KernelPage.BYTES);
    TwinFile.label(labelsOf(page / CHUNK_PAGES), page % CHUNK_PAGES, inode, number, zeroedFrom);
  }

  /** Copies all used pages to a file. */
  void saveTo(TwinFile target) throws IOException {
    for (int chunk = 0; chunk < used.length; chunk++) {
      if (used[chunk] > 0) {
        target.save(chunk, labelsOf(chunk), pagesOf(chunk));
      }
    }
  }

  void give(long address) {
    label(address, 0, 0, 0);
    int page = (int) ((address - base) / KernelPage.BYTES);
    free.set(page);
    freeFrom = Math.min(freeFrom, page);
    int chunk = page / CHUNK_PAGES;
    if (--used[chunk] == 0) {
      spare++;
    }
  }

  long heldBytes() {
    return held.cardinality() * HugePages.BYTES;
  }

  /** Whether a chunk holds memory but has no used page. */
  boolean hasSpare() {
    return spare > 0;
  }

  /** How many chunks have held memory without need ever since the last call of this method. */
  int unneeded() {
    int unneeded = leastSpare;
    leastSpare = spare;
    return unneeded;
  }

  /** Gives back the memory of the highest chunk without used pages, if there is one. */
  void releaseOne() {
    int chunk = held.previousSetBit(used.length - 1);
    while (chunk >= 0 && used[chunk] > 0) {
      chunk = held.previousSetBit(chunk - 1);
    }
    if (chunk >= 0) {
      if (file != null) {
        file.unmap(chunk, labelsOf(chunk), pagesOf(chunk));
      }
      // If the kernel refuses, the chunk keeps its memory, and its next user gets it.
      int unused = C.madvise(base + chunk * HugePages.BYTES, HugePages.BYTES, MADV_DONTNEED);
      held.clear(chunk);
      spare--;
      leastSpare = Math.min(leastSpare, spare);
    }
  }

  /** The addresses are no longer valid. */
  @Override
  public void close() {
    int unused = C.munmap(mapping, mappingBytes);
  }
}
