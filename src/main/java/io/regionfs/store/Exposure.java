package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.RegisteredMemory;
import java.util.function.BooleanSupplier;

/** A part of one chunk that other hosts may touch one-sided until it is closed. */
public final class Exposure {
  private final MappedChunk piece;
  private final long offset;
  private final Access access;
  private final RegisteredMemory memory;
  private final BooleanSupplier lostPages;

  /**
   * Set before closing starts. From then on, no host gets this exposure any more. Guarded by {@link
   * Exposures}.
   */
  private boolean withdrawn;

  @GuardedBy("this")
  private boolean closed;

  /**
   * The caller has the chunk in use for this exposure, which releases the chunk when it is closed.
   *
   * @param lostPages as {@code PinWatch#watch} returns it
   */
  Exposure(
      MappedChunk piece,
      long offset,
      Access access,
      RegisteredMemory memory,
      BooleanSupplier lostPages) {
    this.lostPages = lostPages;
    this.piece = piece;
    this.offset = offset;
    this.access = access;
    this.memory = memory;
  }

  MappedChunk piece() {
    return piece;
  }

  /** Where it starts in the region. */
  public long offset() {
    return offset;
  }

  long end() {
    return offset + memory.length();
  }

  public long length() {
    return memory.length();
  }

  public boolean writable() {
    return access == Access.REMOTE_WRITE;
  }

  Access access() {
    return access;
  }

  public long remoteAddress() {
    return memory.remoteAddress();
  }

  public int remoteKey() {
    return memory.remoteKey();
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
      piece.release();
    }
  }
}
