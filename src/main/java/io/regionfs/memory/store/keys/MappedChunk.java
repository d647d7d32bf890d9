package io.regionfs.memory.store.keys;

import io.regionfs.base.posix.LibC;
import io.regionfs.memory.store.files.PassthroughFile;
import io.regionfs.memory.store.files.TmpfsPages;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A mapped part of a region's file: 64 MiB, aligned in the file. Chunks are always mapped as a
 * whole, since a sparse mapping costs nothing until it is touched. A chunk stays mapped while a
 * copy uses it or an exposure of it exists.
 */
public final class MappedChunk {
  /** Also the longest exposure. */
  public static final long BYTES = TmpfsPages.CHUNK_BYTES;

  private static final int RETIRED = -1;

  private final ConcurrentMap<Integer, MappedChunk> owner;
  private final int index;
  private final long address;
  private final AtomicInteger uses = new AtomicInteger();
  private final AtomicBoolean prefaulted = new AtomicBoolean();

  /**
   * The open file that the mapping belongs to since {@link #mapThrough}, if any. Guarded by the
   * region's exclusive lock.
   */
  private @Nullable PassthroughFile through;

  /**
   * Set by every use, and cleared when eviction looks at the chunk. Chunks that were not used since
   * the last look are evicted first.
   */
  private volatile boolean recent = true;

  /** The exposures of this chunk. Guarded by {@link Exposures}. */
  private final List<Exposure> exposures = new ArrayList<>(0);

  MappedChunk(ConcurrentMap<Integer, MappedChunk> owner, int index, long address) {
    this.owner = owner;
    this.index = index;
    this.address = address;
  }

  public static int indexOf(long offset) {
    return (int) (offset / BYTES);
  }

  public static long start(int index) {
    return index * BYTES;
  }

  /** The end of the chunk that contains this offset. */
  public static long endAround(long offset) {
    return start(indexOf(offset) + 1);
  }

  long address() {
    return address;
  }

  /** The address of a byte of the region. The offset must be in this chunk. */
  public long addressOf(long offset) {
    return address + offset - start(index);
  }

  List<Exposure> exposures() {
    return exposures;
  }

  /**
   * Makes the mapping belong to this open file. Threads that use the mapping do not notice. The
   * caller holds the region's exclusive lock.
   *
   * @return false if the mapping belongs to the file already, or is about to be unmapped
   */
  public boolean mapThrough(PassthroughFile file) {
    if (through == file || !tryUse()) {
      return false;
    }
    try {
      file.mapOver(address, start(index), BYTES);
      through = file;
      return true;
    } finally {
      release();
    }
  }

  /** Keeps the chunk mapped until {@link #release}. Returns false if it is about to be unmapped. */
  boolean tryUse() {
    int before = uses.get();
    while (before != RETIRED) {
      if (uses.compareAndSet(before, before + 1)) {
        recent = true;
        return true;
      }
      before = uses.get();
    }
    return false;
  }

  /** True for the first caller. */
  public boolean takePrefaultTurn() {
    return !prefaulted.getAndSet(true);
  }

  boolean isInUse() {
    return uses.get() > 0;
  }

  public void release() {
    uses.decrementAndGet();
  }

  /** Whether it was used since the last call. */
  boolean takeRecentMark() {
    boolean was = recent;
    recent = false;
    return was;
  }

  /** Prevents any further use. Returns false if the chunk is in use. */
  boolean tryRetire() {
    if (!uses.compareAndSet(0, RETIRED)) {
      return false;
    }
    owner.remove(index, this);
    return true;
  }

  /** To be called once, by the thread that retired the chunk. */
  void unmap() {
    if (LibC.INSTANCE.munmap(address, BYTES) != 0) {
      throw new IllegalStateException("munmap failed with errno " + LibC.errno());
    }
  }
}
