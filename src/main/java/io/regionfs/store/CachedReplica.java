package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.BackingFile;
import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a sealed file in free memory of this host. It is filled piece by piece, in any
 * order, and can be evicted at any time unless it {@linkplain #isHeld is held}. Safe for use by
 * many threads.
 */
public final class CachedReplica {
  /** A huge page, so that each piece gets one as it arrives. */
  public static final int PIECE_BYTES = (int) Pages.HUGE_BYTES;

  private final CachedReplicas owner;
  private final LentRegion region;
  private final long number;
  private final int pieces;
  private volatile Attributes file;

  @GuardedBy("this")
  private final BitSet present = new BitSet();

  private volatile int presentCount;

  /** Threads in {@link #passThrough}. They hold the replica, so the kernel gets no evicted one. */
  private volatile int passing;

  private volatile boolean evicted;

  private volatile boolean lastCopy;

  /** Of the latest prefetch that has asked for it; 0: none has. */
  private volatile long ticket;

  private final @Nullable InodeId cache;
  private volatile boolean duplicate;

  /**
   * Describes the replica of a file that has an origin.
   *
   * @param top the top directory of the file's cache
   */
  public record OfCache(InodeId top, boolean duplicate) {}

  CachedReplica(
      CachedReplicas owner, Attributes file, @Nullable OfCache cached, LentRegion region) {
    this.cache = cached == null ? null : cached.top;
    this.duplicate = cached != null && cached.duplicate;
    this.owner = owner;
    this.file = file;
    this.region = region;
    this.number = region.slot().copyNumber();
    this.pieces = pieceAt(file.size() - 1) + 1;
  }

  public static int pieceAt(long offset) {
    return (int) (offset / PIECE_BYTES);
  }

  public static long startOf(int piece) {
    return (long) piece * PIECE_BYTES;
  }

  public int lengthOf(int piece) {
    return (int) Math.min(PIECE_BYTES, file.size() - startOf(piece));
  }

  public int pieces() {
    return pieces;
  }

  /** The file as it was seen last. Its size is final, its layout may be old. */
  public Attributes file() {
    return file;
  }

  public void seen(Attributes now) {
    file = now;
  }

  public InodeId inode() {
    return file.inode();
  }

  /** Tells this replica from earlier and later ones of the file, which may have other pieces. */
  public long number() {
    return number;
  }

  LentRegion region() {
    return region;
  }

  /** The memory that it takes when it is whole. */
  public long bytes() {
    return Pages.up(file.size());
  }

  public long presentBytes() {
    return Math.min(file.size(), startOf(presentCount));
  }

  public boolean isWhole() {
    return presentCount == pieces;
  }

  public boolean isEvicted() {
    return evicted;
  }

  public synchronized boolean has(int piece) {
    return present.get(piece);
  }

  /** The first piece from this one on that is missing; at least {@link #pieces} if none is. */
  public synchronized int nextMissing(int from) {
    return present.nextClearBit(from);
  }

  /** It fills no huge page. */
  private boolean isSmall() {
    return file.size() < PIECE_BYTES;
  }

  /** Stores a piece. If that fails, as when the machine has no memory, the replica is evicted. */
  public void put(int piece, long address) {
    try {
      if (isSmall()) {
        region.storeWhole(address, lengthOf(piece));
      } else {
        region.write(startOf(piece), lengthOf(piece), new MemorySource(address));
      }
    } catch (FsException e) {
      owner.failed(this, e);
      return;
    }
    synchronized (this) {
      present.set(piece);
      presentCount = present.cardinality();
    }
  }

  /**
   * Copies a range of pieces that are present to the start of the buffer. The caller must not get
   * the replica's own memory: if it wrote that to a file, it could have to evict the replica.
   *
   * @return false if the replica was evicted
   */
  public boolean read(long offset, int length, TransferBuffer buffer) {
    if (evicted) {
      return false;
    }
    try {
      if (isSmall()) {
        region.readUnmapped(offset, length, buffer.address());
      } else {
        region.read(offset, length, buffer, ReadSink.into(buffer, length));
      }
      return true;
    } catch (FsException e) {
      if (evicted) {
        return false;
      }
      throw e;
    }
  }

  /** As {@link Region#passThrough}; null unless the replica is whole. */
  public @Nullable BackingFile passThrough() {
    synchronized (this) {
      if (evicted || !isWhole()) {
        return null;
      }
      passing++;
    }
    try {
      return region.passThrough();
    } finally {
      synchronized (this) {
        passing--;
      }
      owner.onHoldChanged(this);
    }
  }

  /** Whether programs have it open or mapped by passthrough. Evicting it would free nothing. */
  public boolean isUsedByKernel() {
    return !evicted && region.slot().isDirect();
  }

  /** Whether the hosts of the file's layout may have lost some of its bytes. */
  public boolean isLastCopy() {
    return lastCopy;
  }

  public void setLastCopy(boolean now) {
    synchronized (this) {
      if (lastCopy == now) {
        return;
      }
      lastCopy = now;
    }
    owner.onHoldChanged(this);
  }

  boolean isHeld() {
    return !evicted && (lastCopy || passing > 0 || isUsedByKernel());
  }

  /** The top directory of the file's cache; null if the file has a home. */
  public @Nullable InodeId cache() {
    return cache;
  }

  /** Whether the file has an origin, and another host keeps it for the cluster. */
  boolean isDuplicate() {
    return duplicate;
  }

  void setNoDuplicate() {
    duplicate = false;
  }

  /** For a failed fetch, so that an origin that is gone does not displace what is cached. */
  public void evictIfEmpty() {
    if (presentCount == 0) {
      boolean unused = owner.evict(this);
    }
  }

  public long ticket() {
    return ticket;
  }

  /** Other files of the same prefetch do not displace it. */
  public void askedForBy(long prefetch) {
    ticket = prefetch;
  }

  /** Returns false if it is held, or was evicted before. The caller then frees the memory. */
  synchronized boolean tryEvict() {
    if (evicted || isHeld()) {
      return false;
    }
    evicted = true;
    return true;
  }

  synchronized void evictAnyway() {
    evicted = true;
  }
}
