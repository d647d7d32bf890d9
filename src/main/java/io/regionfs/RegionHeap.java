package io.regionfs;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.client.structures.HeapAccess;
import io.regionfs.client.structures.HeapLayout;
import io.regionfs.client.structures.LockClock;
import io.regionfs.client.structures.OrderedBatch;
import java.io.IOException;

/**
 * Hands out parts of a {@link Region}, called blocks, to programs on any host. A block is known by
 * its offset in the region. Programs find blocks by pointers: words of the region that contain such
 * an offset. One of them is the {@linkplain #ROOT root}, and others can be in blocks.
 *
 * <pre>{@code
 * try (RegionHeap heap = RegionHeap.open(region, "worker-1")) {
 *   long block = heap.allocate(1000);
 *   region.write(block, buffer, 0, 1000);
 *   heap.store(RegionHeap.ROOT, block); // from now on, others find it
 * }
 * }</pre>
 *
 * <p>Every method takes effect as a whole or not at all, even if the program or its host crashes
 * meanwhile. No block is lost: what a program has allocated and not stored is freed when a program
 * opens the heap with the same name again. After a crash in the middle of a method, others may have
 * to wait for 15 seconds.
 *
 * <p>Blocks are not merged when they are free. So a heap suits programs whose blocks keep to some
 * sizes. Reading a block while another program frees it gives other bytes: {@link RegionRecords} or
 * a version in the block can tell.
 *
 * <p>Safe for use by many threads, which take turns.
 */
public final class RegionHeap implements AutoCloseable {
  /** The first pointer: where programs begin to look. 0 until something is stored there. */
  public static final long ROOT = HeapLayout.ROOT;

  @GuardedBy("this")
  private final HeapAccess heap;

  private RegionHeap(HeapAccess heap) {
    this.heap = heap;
  }

  /**
   * Opens the heap of a region, which takes all of the region. A region of zeros becomes an empty
   * heap.
   *
   * @param program a name that no other running program uses here. Blocks that an earlier program
   *     of this name has allocated and not stored are freed
   * @throws IOException if the region contains something else, or too many programs use the heap
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the heap closes its steps
  public static RegionHeap open(Region region, String program) throws IOException {
    region.requireWritable();
    OrderedBatch batch = new RemoteOrderedBatch(region, HeapAccess.BUFFER_BYTES);
    boolean opened = false;
    try {
      HeapAccess heap = new HeapAccess(batch, region::size, LockClock.system());
      heap.enter(program);
      opened = true;
      return new RegionHeap(heap);
    } catch (FsException e) {
      throw RegionException.of(e);
    } finally {
      if (!opened) {
        batch.close();
      }
    }
  }

  /**
   * Allocates a block. It belongs to this program until it is {@linkplain #store stored}. Its bytes
   * are undefined.
   *
   * @return its offset in the region, a multiple of 64
   * @throws RegionException NO_SPACE if the region has no free block of this size
   */
  public synchronized long allocate(long bytes) throws IOException {
    if (bytes < 1) {
      throw new IllegalArgumentException("a block has at least one byte: " + bytes);
    }
    try {
      return heap.allocate(bytes);
    } catch (FsException e) {
      throw RegionException.of(e);
    }
  }

  /**
   * Sets a pointer to a block of this program, and frees the block to which it pointed before. From
   * then on, the block belongs to the region.
   *
   * @param pointer {@link #ROOT}, or the offset of 8 aligned bytes in a stored block, which have to
   *     be 0 at first
   * @param block 0: only frees the block before
   */
  public synchronized void store(long pointer, long block) throws IOException {
    boolean inBlock = pointer >= HeapLayout.FIRST_END && pointer % Long.BYTES == 0;
    if (pointer != ROOT && !inBlock) {
      throw new IllegalArgumentException("no place for a pointer: " + pointer);
    }
    try {
      heap.store(pointer, block);
    } catch (FsException e) {
      throw RegionException.of(e);
    }
  }

  /** Frees a block that this program has allocated and not stored. */
  public synchronized void free(long block) throws IOException {
    try {
      heap.free(block);
    } catch (FsException e) {
      throw RegionException.of(e);
    }
  }

  /** Frees the blocks that this program has not stored. The heap stays. */
  @Override
  public synchronized void close() throws IOException {
    try {
      heap.close();
    } catch (FsException e) {
      throw RegionException.of(e);
    }
  }
}
