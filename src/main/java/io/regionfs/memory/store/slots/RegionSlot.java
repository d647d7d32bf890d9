package io.regionfs.memory.store.slots;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WrittenRanges;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The home's own access to a region's slot. Other hosts read, write and swap its words at any time.
 * So each access here is one volatile load, store or swap.
 *
 * <p>{@link SizeWord} swaps the size. The times are always swapped by the processor. This is safe
 * with every device: other hosts only store times, and an aligned store of 8 bytes comes before or
 * after a processor's swap, never inside it.
 */
public final class RegionSlot {
  /** About what the objects of a region take of the Java heap. */
  private static final int REGION_HEAP_BYTES = 1000;

  /** As the {@link #copyNumber} of a primary. */
  private static final long FOLLOWED = 1;

  private final int index;
  private final long address;

  private final ChangeTracker tracker = new ChangeTracker();
  private final long remoteAddress;
  private final int remoteKey;
  private final SizeWord sizeWord;

  /**
   * @param remoteAddress the slot's address in work requests of other hosts
   */
  RegionSlot(int index, long address, long remoteAddress, int remoteKey) {
    this.index = index;
    this.address = address;
    this.remoteAddress = remoteAddress;
    this.remoteKey = remoteKey;
    this.sizeWord =
        new SizeWord(
            new CompareAndSwap.Word(
                address + SlotLayout.SIZE, remoteAddress + SlotLayout.SIZE, remoteKey));
  }

  int index() {
    return index;
  }

  public long remoteAddress() {
    return remoteAddress;
  }

  public int remoteKey() {
    return remoteKey;
  }

  /**
   * Gives a free slot to a region, which is empty and was changed now. A process may die between
   * any two stores, here or in {@link #vacate}. So this sets every word, and the inode last.
   *
   * @throws FsException ENOSPC if the Java heap has no room for another region
   */
  void occupy(InodeId inode, long state, long copyNumber, Instant now) {
    HeapLimit heap = HeapLimit.ofProcess();
    boolean wasFull = heap.isFull(); // otherwise the file was admitted a moment ago
    if (!heap.admits(REGION_HEAP_BYTES) && wasFull) {
      throw new FsException(Errno.ENOSPC, "at the file's home, " + heap.refusal());
    }
    if (size() != 0 || isDirect()) {
      sizeWord.beginEpoch(0, false); // a former process could not vacate it
    }
    setAllocatedBytes(0);
    RawMemory.putLongVolatile(address + SlotLayout.STATE, SlotLayout.stateWord(state, 0));
    setCopyNumber(copyNumber);
    setWantsCopies(false);
    long nanos = SlotLayout.nanos(now);
    RawMemory.putLongVolatile(address + SlotLayout.MTIME, nanos);
    RawMemory.putLongVolatile(address + SlotLayout.CTIME, nanos);
    RawMemory.putLongVolatile(address + SlotLayout.INODE, inode.value());
  }

  /**
   * Ends the region before its file is deleted. If the process dies before {@link #vacate}, the
   * next one finishes that, and takes neither a missing nor a remaining file for a loss of memory.
   */
  public void retire() {
    RawMemory.putLongVolatile(address + SlotLayout.INODE, -inode().value());
  }

  /** The region that was {@linkplain #retire retired} here, or null. */
  public @Nullable InodeId retired() {
    long word = inode().value();
    return word < 0 ? new InodeId(-word) : null;
  }

  /**
   * Frees the slot and begins a new epoch. If another host still believes in the old region, its
   * swap of the size now fails. So this host may change the size of the slot's next region by its
   * processor again.
   *
   * @throws FsException EIO if this host's device cannot change the size word: the slot must not be
   *     used again
   */
  void vacate() {
    RawMemory.putLongVolatile(address + SlotLayout.INODE, 0);
    sizeWord.beginEpoch(0, false);
    for (int word = SlotLayout.MTIME; word < SlotLayout.BYTES; word += Long.BYTES) {
      RawMemory.putLongVolatile(address + word, 0);
    }
  }

  /** 0 when free. */
  public InodeId inode() {
    return new InodeId(RawMemory.getLongVolatile(address + SlotLayout.INODE));
  }

  public long size() {
    return SlotLayout.sizeOf(sizeWord.get());
  }

  public int epoch() {
    return SlotLayout.epochOf(sizeWord.get());
  }

  /**
   * Whether the region is direct. The length of its file is then the size, and the size in the slot
   * may be less.
   */
  public boolean isDirect() {
    return SlotLayout.isDirect(sizeWord.get());
  }

  public SizeWord sizeWord() {
    return sizeWord;
  }

  /** Makes the size at least {@code size}. */
  public void growTo(long size) {
    sizeWord.growTo(size);
  }

  /** Makes the size at most {@code size} and begins a new epoch. Returns the new size. */
  public long shrinkTo(long size) {
    return sizeWord.shrinkTo(size);
  }

  public long allocatedBytes() {
    return RawMemory.getLongVolatile(address + SlotLayout.ALLOCATED);
  }

  public void setAllocatedBytes(long bytes) {
    RawMemory.putLongVolatile(address + SlotLayout.ALLOCATED, bytes);
  }

  /**
   * Sets both times to now, after a change of the bytes. If the clock is behind the last change,
   * both become a little later than that change, so they never run backwards.
   */
  public synchronized void modified(Instant now) {
    RawMemory.putLongVolatile(address + SlotLayout.MTIME, changed(SlotLayout.nanos(now)));
  }

  public ChangeTracker tracker() {
    return tracker;
  }

  /** As {@link ChangeTracker#since}. From now on one-sided writers have to mark cards. */
  public WrittenRanges follow(long first, long version) {
    if (copyNumber() == 0 && RawMemory.compareAndSwapLong(address + SlotLayout.COPY, 0, FOLLOWED)) {
      tracker.addUnknown(); // it may have been a backup since it was last followed
    }
    return tracker.since(first, version);
  }

  /** Sets the modification time to any value, and the change time to now. */
  public synchronized void setModified(Instant mtime, Instant now) {
    changed(SlotLayout.nanos(now));
    RawMemory.putLongVolatile(address + SlotLayout.MTIME, SlotLayout.nanos(mtime));
  }

  /** Makes the times of later changes later than {@code time}. */
  public synchronized void noEarlierThan(Instant time) {
    long floor = SlotLayout.nanos(time);
    long old = RawMemory.getLongVolatile(address + SlotLayout.CTIME);
    while (old < floor && !RawMemory.compareAndSwapLong(address + SlotLayout.CTIME, old, floor)) {
      old = RawMemory.getLongVolatile(address + SlotLayout.CTIME);
    }
  }

  private long changed(long now) {
    while (true) {
      long old = RawMemory.getLongVolatile(address + SlotLayout.CTIME);
      long time = SlotLayout.after(old, now);
      if (RawMemory.compareAndSwapLong(address + SlotLayout.CTIME, old, time)) {
        return time;
      }
    }
  }

  /** One of {@link SlotLayout#ALONE}, {@link SlotLayout#MOVING}, … */
  public long state() {
    return SlotLayout.stateOf(RawMemory.getLongVolatile(address + SlotLayout.STATE));
  }

  public synchronized void setState(long state) {
    // Nodes without layouts compare the whole word with IS_COPY. A promotion sets the version anew.
    long least = state == SlotLayout.IS_COPY ? 0 : leastLayout();
    setStateWord(state, least, isBuffered());
  }

  private void setStateWord(long state, long leastLayout, boolean buffered) {
    long word = SlotLayout.stateWord(state, leastLayout) | (buffered ? SlotLayout.BUFFERED : 0);
    RawMemory.putLongVolatile(address + SlotLayout.STATE, word);
  }

  public boolean isBuffered() {
    return SlotLayout.isBuffered(RawMemory.getLongVolatile(address + SlotLayout.STATE));
  }

  /** The number of the region's {@link BufferLease}, if it has one. */
  public long bufferLease() {
    if (!isBuffered()) {
      return BufferLease.NONE;
    }
    synchronized (this) {
      return isBuffered() ? Math.max(BufferLease.VOID, wantedWord() >>> 1) : BufferLease.NONE;
    }
  }

  /** The bit is set only while the number is in place. */
  public synchronized void setBufferLease(long number) {
    if (number == BufferLease.NONE) {
      setStateWord(state(), leastLayout(), false);
    }
    RawMemory.putLongVolatile(address + SlotLayout.WANTS_COPIES, number << 1 | (wantedWord() & 1));
    setStateWord(state(), leastLayout(), number != BufferLease.NONE);
  }

  /** See {@link io.regionfs.memory.store.LayoutFence}. */
  public long leastLayout() {
    return SlotLayout.leastLayoutOf(RawMemory.getLongVolatile(address + SlotLayout.STATE));
  }

  /** Returns false if the least version was at least this one before. */
  public synchronized boolean raiseLeastLayout(long version) {
    if (version <= leastLayout()) {
      return false;
    }
    setStateWord(state(), version, isBuffered());
    return true;
  }

  public boolean isMoving() {
    return state() == SlotLayout.MOVING;
  }

  /** The number that a region's home has chosen for this copy of it. */
  public long copyNumber() {
    return RawMemory.getLongVolatile(address + SlotLayout.COPY);
  }

  public void setCopyNumber(long number) {
    RawMemory.putLongVolatile(address + SlotLayout.COPY, number);
  }

  /** Whether the region should have copies, even if it has none now. */
  public boolean wantsCopies() {
    return (wantedWord() & 1) != 0;
  }

  /** Also forgets the {@link #writtenRange}. */
  public synchronized void setWantsCopies(boolean wants) {
    RawMemory.putLongVolatile(
        address + SlotLayout.WANTS_COPIES, bufferLease() << 1 | (wants ? 1 : 0));
  }

  /** The word of {@link SlotLayout#writtenFrom} and {@link SlotLayout#writtenTo}. */
  public synchronized long writtenRange() {
    return isBuffered() ? 0 : wantedWord();
  }

  private long wantedWord() {
    return RawMemory.getLongVolatile(address + SlotLayout.WANTS_COPIES);
  }

  /** Takes over the times that the region had at its former home. */
  public synchronized void setTimes(RegionStat stat) {
    RawMemory.putLongVolatile(address + SlotLayout.MTIME, SlotLayout.nanos(stat.mtime()));
    RawMemory.putLongVolatile(address + SlotLayout.CTIME, SlotLayout.nanos(stat.ctime()));
  }

  public RegionStat stat() {
    return new RegionStat(size(), allocatedBytes(), time(SlotLayout.MTIME), time(SlotLayout.CTIME));
  }

  private Instant time(int word) {
    return SlotLayout.instant(RawMemory.getLongVolatile(address + word));
  }
}
