package io.regionfs.fs.pages;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.memory.AddressSpace;
import io.regionfs.base.posix.mounts.HugePages;
import io.regionfs.base.restart.TwinFile;
import java.io.IOException;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Allocates pages in one reserved range of addresses, which is one mapping. The lowest free page is
 * taken first. The range gets memory in chunks, which are huge pages where the kernel has some. A
 * chunk without used pages keeps its memory until {@link #releaseOne} releases it. Not for several
 * threads.
 *
 * <p>This is not done by a heap, because a heap returns pages to the kernel one by one. Each of
 * them then costs a page fault when it is used again.
 */
public final class PageSlab implements AutoCloseable {

  private static final LibC C = LibC.INSTANCE;
  private static final int CHUNK_PAGES = (int) (HugePages.BYTES / KernelPage.BYTES);
  private static final int MADV_DONTNEED = 4;
  private static final int MADV_HUGEPAGE = 14;
  private static final int MADV_NOHUGEPAGE = 15;

  private final long mapping;
  private final long mappingBytes;

  /** The first page. In anonymous memory it is a multiple of the size of a huge page. */
  private final long base;

  /** From one chunk to the next. A file has the labels in between. */
  private final long chunkStep;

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

  /** Without a file, the labels of all chunks. */
  private final long labels;

  /** Null: chunks are anonymous memory. */
  private final @Nullable TwinFile file;

  private PageSlab(long mapping, long mappingBytes, int pages, @Nullable TwinFile file) {
    this.file = file;
    this.mapping = mapping;
    this.mappingBytes = mappingBytes;
    this.chunkStep = file != null ? TwinFile.CHUNK_BYTES : HugePages.BYTES;
    this.base =
        file != null
            ? mapping + TwinFile.LABELS_BYTES
            : (mapping + HugePages.BYTES - 1) / HugePages.BYTES * HugePages.BYTES;
    int chunks = (pages + CHUNK_PAGES - 1) / CHUNK_PAGES;
    labels = base + chunks * HugePages.BYTES;
    free = new BitSet(pages);
    free.set(0, pages);
    used = new int[chunks];
    held = new BitSet(chunks);
  }

  /** Null if the range of addresses cannot be reserved. */
  static @Nullable PageSlab create(int pages, @Nullable TwinFile file) {
    int chunks = (pages + CHUNK_PAGES - 1) / CHUNK_PAGES;
    long bytes = (chunks + 1) * TwinFile.CHUNK_BYTES;
    if (bytes > AddressSpace.spareBytes()) {
      return null;
    }
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE;
    long mapping =
        file != null
            ? file.map(chunks + 1)
            : C.mmap(0, bytes, LibC.PROT_READ | LibC.PROT_WRITE, flags, -1, 0);
    if (mapping == -1) {
      return null;
    }
    PageSlab slab = new PageSlab(mapping, bytes, pages, file);
    if (file == null) {
      // Only advice: a kernel without huge pages refuses it.
      var _ =
          C.madvise(
              slab.base,
              chunks * HugePages.BYTES,
              HugePages.ARE_USEFUL ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
    }
    return slab;
  }

  /** Takes a page, whose content is undefined. Returns its address; 0 if there is none. */
  long take() {
    int page = free.nextSetBit(freeFrom);
    if (page < 0) {
      return 0;
    }
    int chunk = page / CHUNK_PAGES;
    if (!held.get(chunk)) {
      if (file != null && !file.tryAllocate(chunk, labelsOf(chunk))) {
        return 0;
      }
      held.set(chunk);
    } else if (used[chunk] == 0) {
      spare--;
      leastSpare = Math.min(leastSpare, spare);
    }
    used[chunk]++;
    free.clear(page);
    freeFrom = page + 1;
    return pagesOf(chunk) + (long) (page % CHUNK_PAGES) * KernelPage.BYTES;
  }

  private int pageAt(long address) {
    int chunk = (int) ((address - base) / chunkStep);
    return chunk * CHUNK_PAGES + (int) (address - pagesOf(chunk)) / KernelPage.BYTES;
  }

  private long labelsOf(int chunk) {
    return file != null ? mapping + chunk * chunkStep : labels + chunk * TwinFile.LABELS_BYTES;
  }

  private long pagesOf(int chunk) {
    return base + chunk * chunkStep;
  }

  /**
   * As {@link TwinFile#label}. Unlike the other methods, any thread may call it for a page that it
   * has taken.
   */
  void label(long address, long inode, long number, int zeroedFrom) {
    int page = pageAt(address);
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
    int page = pageAt(address);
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
        file.free(chunk, labelsOf(chunk));
      }
      // If the kernel refuses, the chunk keeps its memory, and its next user gets it.
      var _ = C.madvise(pagesOf(chunk), HugePages.BYTES, MADV_DONTNEED);
      held.clear(chunk);
      spare--;
      leastSpare = Math.min(leastSpare, spare);
    }
  }

  /** The addresses are no longer valid. */
  @Override
  public void close() {
    var _ = C.munmap(mapping, mappingBytes);
  }
}
