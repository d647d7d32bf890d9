package io.regionfs.memory.store;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.files.PassthroughFile;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.slots.RegionSlot;
import java.time.Instant;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The operations of this process on a direct region. The kernel reads, writes, extends and maps the
 * file of such a region itself, without informing this process.
 *
 * <p>The length of the file is the size of the region. The size in the slot is a lower bound, which
 * {@link #sync} updates.
 *
 * <p>Only this process shortens the file, and it holds the region's exclusive lock to do so.
 * Therefore, bytes may be touched under the shared lock if they are within the slot's size and
 * their pages are in the set of pages that hold memory. Other pages may hold memory too, because
 * the kernel allocates some. Pages beyond the end of the file are never touched.
 *
 * <p>A program can free pages of its mapping with madvise(MADV_REMOVE), and nobody is told.
 * Touching such a page allocates it again, as zeros. The set of pages is corrected before a range
 * is exposed and when the region ceases to be direct. {@code PinWatch} looks after devices that pin
 * pages.
 */
final class PassthroughMode {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final PassthroughFile file;
  private final Environment environment;

  /**
   * Pages that have memory but were perhaps never touched, so they look like holes. Guarded by the
   * exclusive lock.
   */
  private final ExtentSet untouched = new ExtentSet();

  /**
   * The last modification time of the file that the slot's times already include. Guarded by this.
   */
  private long seenMtime;

  /** The access time of the file when the slot was last updated. Guarded by this. */
  private long seenAtime;

  /** The memory that the file held then. Guarded by this. */
  private long seenBytes;

  /** Whether the tmpfs was full before a program freed memory of this file. */
  private volatile boolean wasFull;

  private volatile @Nullable LongConsumer growthListener;

  private PassthroughMode(
      RegionSlot slot, RegionMemory memory, PassthroughFile file, Environment environment) {
    this.slot = slot;
    this.memory = memory;
    this.file = file;
    this.environment = environment;
  }

  /**
   * Makes a region direct. The caller holds the exclusive lock and has closed all exposures beyond
   * the size, so nobody else can move the size.
   *
   * @param kept pages beyond the size that a program has reserved
   */
  static PassthroughMode enter(
      RegionSlot slot, RegionMemory memory, ExtentSet kept, Environment environment) {
    PassthroughFile file = memory.openExact(slot.size());
    boolean done = false;
    try {
      file.forgetReads();
      PassthroughMode mode = new PassthroughMode(slot, memory, file, environment);
      kept.forEach(0, Long.MAX_VALUE, mode::keep);
      mode.absorb();
      // The mark in the slot comes last. So after a crash, the length of a marked region's file is
      // its size.
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, true);
      done = true;
      return mode;
    } finally {
      if (!done) {
        file.close();
        memory.reload(slot.size(), new ExtentSet());
      }
    }
  }

  /**
   * Keeps a region direct after the former process has ended, if programs still have its file open
   * or mapped through the mount of that process. Returns null if no program has. To be called
   * before other threads know the region.
   */
  static @Nullable PassthroughMode resume(
      RegionSlot slot, RegionMemory memory, Environment environment) {
    PassthroughFile file = memory.openAsItIs();
    boolean done = false;
    try {
      if (!file.isUsedElsewhere()) {
        return null;
      }
      PassthroughMode mode = new PassthroughMode(slot, memory, file, environment);
      memory.forgetExtents();
      mode.absorb();
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, true);
      done = true;
      return mode;
    } finally {
      if (!done) {
        file.close();
      }
    }
  }

  private void keep(long from, long to) {
    file.reserve(from, to);
    memory.extents().add(from, to);
    untouched.add(from, to);
  }

  /**
   * Whether a program still uses the file through the kernel, by an open file or by a mapping,
   * which outlives its descriptor. The caller holds the exclusive lock.
   */
  boolean isUsedElsewhere() {
    return file.isUsedElsewhere() && (!memory.mapThrough(file) || file.isUsedElsewhere());
  }

  /**
   * Makes the region an ordinary one again. The caller holds the exclusive lock, and the kernel no
   * longer uses the file.
   */
  void leave() {
    long length = sync();
    if (memory.extents().bytes() != 0 && memory.exposureCount() != 0) {
      // Else other hosts could write to pages that the region takes for holes from now on.
      forgetRemovedPages(0, TmpfsPages.up(length));
      memory.closeStaleExposures();
    }
    long size = slot.sizeWord().beginEpoch(Long.MAX_VALUE, false);
    if (untouched.bytes() != 0) {
      memory.reload(size, untouched);
    } else if (size < TmpfsPages.HUGE_BYTES) {
      memory.loadLater(size);
    } else {
      memory.reload(size, file); // HugePageMaker looks only at regions whose pages are known
    }
  }

  /** Readers hold the shared lock. To be closed once, after all other use of this mode. */
  PassthroughFile file() {
    return file;
  }

  /**
   * When a program read or mapped the file since the kernel got it. Only the first read after a
   * change counts. Null if there was none.
   */
  @Nullable Instant readAt() {
    return read(file.state().atimeNanos());
  }

  /** As {@link #readAt}, when the slot was last updated. The file may be closed. */
  synchronized @Nullable Instant wasReadAt() {
    return read(seenAtime);
  }

  private static @Nullable Instant read(long atimeNanos) {
    return atimeNanos == 0 ? null : SlotLayout.instant(atimeNanos);
  }

  /** See {@link io.regionfs.memory.BackingFile#takeFullMemoryMark}. */
  boolean takeFullMemoryMark() {
    boolean before = wasFull;
    wasFull = false;
    return before || file.isTmpfsFull();
  }

  /**
   * A program that the kernel has refused memory may free what it wrote before it closes the file.
   */
  private void beforeFreeing() {
    if (file.isTmpfsFull()) {
      wasFull = true;
    }
  }

  /**
   * Copies the size, the modification time and the amount of memory from the file to the slot.
   * Returns the size. The caller holds the region's lock.
   */
  long sync() {
    return grow(takeOver(true));
  }

  /**
   * The same without the modification time. For a change that does not count as a modification, or
   * whose time the caller sets itself.
   */
  long absorb() {
    return grow(takeOver(false));
  }

  /** Outside the monitor, because the device may have to swap the size. */
  private long grow(long size) {
    slot.growTo(size);
    return size;
  }

  private synchronized long takeOver(boolean isModification) {
    PassthroughFile.State state = file.state();
    seenAtime = state.atimeNanos();
    if (isModification && state.mtimeNanos() != seenMtime) {
      slot.modified(SlotLayout.instant(state.mtimeNanos()));
    }
    seenMtime = state.mtimeNanos();
    memory.recount(state.bytes());
    if (state.bytes() < seenBytes) {
      memory.closeStaleExposures();
    }
    seenBytes = state.bytes();
    return state.size();
  }

  private long changed() {
    slot.modified(environment.timeOfDay());
    long size = absorb();
    LongConsumer listener = growthListener;
    if (listener != null) {
      listener.accept(size);
    }
    return size;
  }

  /** See {@link io.regionfs.memory.BackingFile#onGrowth}. */
  void onGrowth(@Nullable LongConsumer listener) {
    growthListener = listener;
  }

  private boolean isKnown(long offset, long end) {
    return end <= slot.size() && memory.extents().contains(offset, end);
  }

  /**
   * Whether a range can be read from mapped memory, without a system call. The caller holds the
   * shared lock.
   */
  boolean readsMemory(long offset, int length) {
    return isKnown(offset, offset + length);
  }

  /** The caller holds the shared lock. */
  void write(long offset, long length, MemoryBytes.Source source) {
    if (isKnown(offset, offset + length)) {
      memory.bytes().write(offset, length, source);
      slot.modified(environment.timeOfDay());
      return;
    }
    requireRoom(offset, offset + length);
    file.reserve(offset, offset + length); // otherwise the write might be partial
    withAddress(
        source,
        length,
        address -> {
          file.write(offset, address, length);
          return 0;
        });
    changed();
  }

  /**
   * Appends and returns the offset. The caller holds the shared lock and has the turn to append.
   */
  long append(long length, MemoryBytes.Source source) {
    long end = file.state().size();
    memory.requireRoom(
        TmpfsPages.up(end + length) - TmpfsPages.up(end)); // its last page has room left
    long offset = withAddress(source, length, address -> file.append(address, length));
    changed();
    return offset;
  }

  private void requireRoom(long from, long to) {
    boolean isThere = file.seek(from, false) == from && file.seek(from, true) >= to;
    if (!isThere) {
      memory.requireRoom(to - from);
    }
  }

  /** Something to do with bytes in memory. */
  @FunctionalInterface
  private interface AddressUse {
    long with(long address);
  }

  private static long withAddress(MemoryBytes.Source source, long length, AddressUse use) {
    long address = source.addressOrZero();
    if (address != 0) {
      return use.with(address);
    }
    long copy = RawMemory.allocate(length);
    try {
      source.copy(0, copy, length);
      return use.with(copy);
    } finally {
      RawMemory.free(copy);
    }
  }

  /** The caller holds the exclusive lock. */
  void truncate(long size) {
    long old = sync();
    if (size < old || (size == old && memory.extents().end() > TmpfsPages.up(size))) {
      memory.closeExposures(size, Long.MAX_VALUE);
      beforeFreeing();
      slot.shrinkTo(size);
      file.cut(size);
      forget(TmpfsPages.up(size), Long.MAX_VALUE);
    } else if (size > old) {
      memory.requireRoom(KernelPage.BYTES);
      file.extend(size);
    }
    changed();
  }

  private void forget(long from, long to) {
    if (from < to) {
      memory.extents().remove(from, to);
      untouched.remove(from, to);
    }
  }

  /** The caller holds the exclusive lock. */
  void allocate(FallocateMode mode, long offset, long length) {
    long end = offset + length;
    switch (mode) {
      case PUNCH_HOLE -> {
        memory.closeExposures(TmpfsPages.up(offset), TmpfsPages.down(end));
        beforeFreeing();
        file.punch(offset, end);
        forget(TmpfsPages.up(offset), TmpfsPages.down(end));
      }
      case ZERO_RANGE, ZERO_RANGE_KEEP_SIZE -> {
        zero(offset, end);
        reserve(offset, end, mode == FallocateMode.ZERO_RANGE);
      }
      case ALLOCATE -> reserve(offset, end, true);
      case ALLOCATE_KEEP_SIZE -> reserve(offset, end, false);
    }
    changed();
  }

  private void zero(long from, long to) {
    long end = Math.min(to, sync());
    if (from < end) {
      forgetRemovedPages(TmpfsPages.down(from), TmpfsPages.up(end));
      file.addData(memory.extents(), from, end);
      memory.bytes().zero(from, end);
    }
  }

  private void reserve(long offset, long end, boolean grow) {
    long first = TmpfsPages.down(offset);
    long last = TmpfsPages.up(end);
    forgetRemovedPages(first, last);
    file.addData(memory.extents(), first, last);
    ExtentSet gaps = memory.extents().gaps(first, last);
    memory.requireRoom(gaps.bytes());
    gaps.forEach(0, Long.MAX_VALUE, file::reserve);
    if (grow) {
      file.extend(end);
    }
    long touchable = TmpfsPages.up(sync());
    gaps.forEach(
        0,
        Long.MAX_VALUE,
        (from, to) -> {
          memory.extents().add(from, to);
          long touched = memory.tryPopulate(from, Math.min(to, touchable));
          if (touched < to) {
            untouched.add(touched, to);
          }
        });
  }

  /**
   * Finds out which pages of a range hold memory, before the range is exposed. The caller holds the
   * exclusive lock.
   *
   * @param fill whether to give memory to pages that have none
   * @return the size, beyond which nothing may be exposed
   */
  long prepare(long offset, long end, boolean fill) {
    long size = sync();
    long last = Math.min(end, size);
    if (offset < last && !fill && hasNoHoles()) {
      memory
          .extents()
          .add(
              MappedChunk.start(MappedChunk.indexOf(offset)),
              Math.min(TmpfsPages.up(size), MappedChunk.endAround(last - 1)));
    } else if (offset < last) {
      if (fill) {
        reserve(offset, last, false);
        absorb();
      } else {
        file.addData(memory.extents(), offset, last);
      }
      forgetRemovedPagesAround(offset, last);
    }
    return size;
  }

  /**
   * Whether the file holds as much memory as its size needs, and none beyond it. The search for a
   * hole visits every page, and a reader of a growing file would cause it again and again.
   */
  private boolean hasNoHoles() {
    PassthroughFile.State state = file.state();
    long end = TmpfsPages.up(state.size());
    return state.bytes() == end && untouched.bytes() == 0 && memory.extents().end() <= end;
  }

  /** {@link #forgetRemovedPages} for all that an exposure of a part of this range may contain. */
  private void forgetRemovedPagesAround(long from, long to) {
    ExtentSet known = memory.extents();
    long first = known.contains(from, from + 1) ? known.startOfRange(from) : from;
    forgetRemovedPages(
        TmpfsPages.down(Math.max(first, MappedChunk.start(MappedChunk.indexOf(from)))),
        TmpfsPages.up(Math.min(known.nextGap(to - 1), MappedChunk.endAround(to - 1))));
  }

  /**
   * Takes the pages that programs have freed out of the set of pages, and closes their exposures.
   * The caller holds the exclusive lock.
   */
  private void forgetRemovedPages(long from, long to) {
    if (!memory.extents().intersects(from, to)) {
      return;
    }
    ExtentSet present = new ExtentSet();
    file.addData(present, from, to);
    untouched.forEach(from, to, present::add);
    present.gaps(from, to).forEach(from, to, this::forgetHole);
  }

  private void forgetHole(long from, long to) {
    if (memory.extents().intersects(from, to)) {
      memory.closeExposures(from, to);
      memory.extents().remove(from, to);
    }
  }
}
