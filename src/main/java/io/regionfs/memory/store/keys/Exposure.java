package io.regionfs.memory.store.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.RegisteredMemory;
import java.util.function.BooleanSupplier;

/** One key, with which other hosts may touch ranges of one chunk until it is closed. */
public final class Exposure {
  /**
   * What is registered.
   *
   * @param ranges those that hosts are told. They change under the region's exclusive lock and that
   *     of {@link Exposures}
   * @param sparse whether the key spans the chunk and pins nothing, so that it can get more ranges.
   *     Otherwise the ranges lie one after the other
   */
  public record Shape(MappedChunk piece, ExtentSet ranges, Access access, boolean sparse) {
    long pinnedBytes() {
      return sparse ? 0 : ranges.bytes();
    }
  }

  private final Shape shape;
  private final RegisteredMemory memory;
  private final BooleanSupplier lostPages;

  /**
   * Whether no further host gets this exposure. Set before closing starts, at the latest. Guarded
   * by {@link Exposures}.
   */
  private boolean withdrawn;

  @GuardedBy("this")
  private boolean closed;

  /**
   * The caller has the chunk in use for this exposure, which releases the chunk when it is closed.
   *
   * @param lostPages as {@code PinWatch#watch} returns it
   */
  Exposure(Shape shape, RegisteredMemory memory, BooleanSupplier lostPages) {
    this.shape = shape;
    this.memory = memory;
    this.lostPages = lostPages;
  }

  public Shape shape() {
    return shape;
  }

  public ExtentSet ranges() {
    return shape.ranges;
  }

  public long pinnedBytes() {
    return shape.pinnedBytes();
  }

  boolean writable() {
    return shape.access == Access.REMOTE_WRITE;
  }

  /** The one of its ranges that contains a position. */
  public ExposedRange rangeAround(long position) {
    long from = ranges().startOfRange(position);
    long before = shape.sparse ? from % MappedChunk.BYTES : ranges().bytesBelow(from);
    return new ExposedRange(
        from,
        ranges().nextGap(position) - from,
        memory.remoteAddress() + before,
        memory.remoteKey(),
        writable());
  }

  /**
   * Whether the device has a mapping of its own, which {@link MappedChunk} does not know and which
   * keeps the region's file open.
   */
  boolean hasOwnMapping() {
    return memory.hasOwnMapping();
  }

  /** Whether the device has pinned pages that the region's file no longer has. */
  synchronized boolean hasLostPages() {
    return !closed && lostPages.getAsBoolean();
  }

  boolean withdrawn() {
    return withdrawn;
  }

  void withdraw() {
    withdrawn = true;
  }

  /**
   * Closes the exposure. Returns when no host can touch the memory any more, even if another thread
   * is closing it already.
   */
  synchronized void close() {
    if (!closed) {
      closed = true;
      memory.close();
      shape.piece.release();
    }
  }
}
