package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.PassthroughFile;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.slots.RegionSlot;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory of a region, and the set of the pages that hold memory. Guarded by the region's lock:
 * shared to touch bytes, exclusive to allocate and free memory. Only pages in the set may be
 * touched. If any other page was touched, tmpfs would allocate it without asking the budget.
 */
final class RegionMemory {
  private static final int MADV_COLLAPSE = 25;

  /** With less, copies through the mapping cost more than their running in parallel gains. */
  private static final int PARALLEL_PROCESSORS = 8;

  private static final int PARALLEL_BYTES = 128 << 10;

  /** Uses a part of one chunk. */
  @FunctionalInterface
  interface Part {
    void use(MappedChunk piece, long from, long to);
  }

  private final InodeId inode;
  private final RegionSlot slot;
  private final RegionContext host;
  private final MemoryBytes bytes = new MemoryBytes(this);
  private final ConcurrentMap<Integer, MappedChunk> mapped = new ConcurrentHashMap<>();
  private ExtentSet extents = new ExtentSet();

  /** The pages that running fills are giving memory; null: there are none. */
  private @Nullable ExtentSet claimed;

  private volatile long fileBytes;

  /** Once the file exists it is never made again, because its former bytes would read as zeros. */
  private volatile boolean fileMade;

  /** See {@link LentRegion#fillFromSpare}; 0 when that much was allocated. */
  private volatile long fillBytes;

  /** How many bytes of the budget this region uses. */
  private long countedBytes;

  private volatile boolean loaded = true;

  /**
   * Whether the file ends at the size, because the region was direct and nobody has needed the set
   * of pages since. Changes under the exclusive lock.
   */
  private boolean exact;

  /** How often pages were given memory. Changes under the exclusive lock. */
  private volatile int changes = 1;

  RegionMemory(InodeId inode, RegionSlot slot, RegionContext host) {
    this.inode = inode;
    this.slot = slot;
    this.host = host;
  }

  /**
   * Counts the memory of a former process, as the slot has it. The file never holds more, unless
   * the region was direct: then its memory is counted again before other threads know the region.
   */
  void recover() {
    fileMade = true;
    countedBytes = Math.max(0, slot.allocatedBytes());
    host.budget().count(countedBytes);
    loaded = false;
  }

  /** Leaves the memory to an object that will {@link #recover} it, and count it again. */
  void handOn() {
    host.budget().count(-countedBytes);
    countedBytes = 0;
  }

  /**
   * Whether the set of pages is known. It is not known between {@link #recover} or {@link
   * #loadLater} and {@link #load}.
   */
  public boolean isLoaded() {
    return loaded;
  }

  public void load() {
    ExtentSet pages = new ExtentSet();
    fileBytes = host.files().extendAndScan(inode, pages);
    exact = false;
    found(pages);
    loaded = true;
  }

  /**
   * As {@link #reload}, but when somebody needs the set of pages. Most small files are only used by
   * programs of this host, through the kernel. Then nobody does.
   */
  public void loadLater(long size) {
    fileBytes = size;
    exact = true;
    loaded = false;
  }

  /** Whether {@link #openExact} need not know the set of pages. */
  public boolean isExact() {
    return exact;
  }

  /** Sets how many bytes of the budget this region uses. */
  public void recount(long bytes) {
    host.budget().count(bytes - countedBytes);
    countedBytes = bytes;
    slot.setAllocatedBytes(bytes);
  }

  /**
   * Makes the file end exactly at the size and opens it, for the kernel to use it until {@link
   * #reload}. Nothing beyond the size may be allocated or exposed.
   */
  public PassthroughFile openExact(long size) {
    PassthroughFile file = fileMade ? openAsItIs() : PassthroughFile.create(inode, host.files());
    fileMade = true;
    if (fileBytes != size) {
      cut(file, size);
    }
    if (exact) {
      exact = false;
      extents = new ExtentSet();
      loaded = true;
    }
    return file;
  }

  private void cut(PassthroughFile file, long size) {
    try {
      file.cut(size);
      fileBytes = size;
    } catch (FsException e) {
      file.close();
      throw e;
    }
  }

  /** As {@link #openExact}, for a file that already ends at the size. */
  public PassthroughFile openAsItIs() {
    return PassthroughFile.open(inode, host.files());
  }

  /** Empties the set of pages. Which pages hold memory is not known until {@link #reload}. */
  public void forgetExtents() {
    fileBytes = host.files().length(inode);
    extents = new ExtentSet();
    loaded = true;
  }

  /**
   * Makes all mappings of this process belong to one open file.
   *
   * @return false if they did before
   */
  public boolean mapThrough(PassthroughFile file) {
    boolean changed = false;
    for (MappedChunk piece : mapped.values()) {
      changed |= piece.mapThrough(file);
    }
    if (changed) {
      host.exposures().closeOwnMappings(mapped.values());
    }
    return changed;
  }

  /**
   * Finds out which pages hold memory now, and extends the file to the end of a chunk.
   *
   * @param untouched pages that hold memory but look like holes, because they were never touched
   */
  public void reload(long size, ExtentSet untouched) {
    fileBytes = 0;
    extendFile(Math.max(1, Math.max(size, untouched.end())));
    untouched.forEach(0, Long.MAX_VALUE, (from, to) -> forParts(from, to, RegionMemory::populate));
    found(host.files().scan(inode, fileBytes));
  }

  /** As {@link #reload}, through the open file of a region without such pages. */
  public void reload(long size, PassthroughFile file) {
    long length = MappedChunk.endAround(Math.max(0, size - 1));
    found(BackingFiles.extendAndScan(file.descriptor(), inode, length));
    fileBytes = length;
  }

  /** Takes over which pages of the file hold memory. */
  private void found(ExtentSet pages) {
    extents = pages;
    changed();
    recount(pages.bytes());
  }

  /**
   * Checks the budget before the kernel allocates memory.
   *
   * @throws FsException ENOSPC if less than this is left of the budget
   */
  public void requireRoom(long bytes) {
    if (!host.budget().tryReserve(bytes)) {
      throw noRoom();
    }
    host.budget().release(bytes);
  }

  private FsException noRoom() {
    return new FsException(
        Errno.ENOSPC, "all " + host.budget().limitBytes() + " bytes of memory are lent");
  }

  /** Whether it has never held memory. Without the lock, this is only a hint. */
  boolean hasNoFile() {
    return !fileMade;
  }

  boolean hasLostFile() {
    return fileMade && host.files().isMissing(inode) && fileMade; // unless it was just dropped
  }

  void fillFromSpare(long total) {
    fillBytes = total;
  }

  /** Makes a file of the same tmpfs, which holds so much memory, that of this empty region. */
  void link(Path file, long held) {
    requireRoom(held);
    host.files().link(inode, file);
    fileMade = true;
    load();
  }

  public ExtentSet extents() {
    return extents;
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // by a holder of the exclusive lock
  private void changed() {
    changes++;
  }

  int changes() {
    return changes;
  }

  /**
   * Makes a huge page of a range that holds memory throughout, if that is possible now. It is not
   * possible while a device uses the range, for example. The caller holds the shared lock. Source:
   * madvise(2), MADV_COLLAPSE.
   *
   * @throws FsException ENOMEM if the machine has no huge page left, EINVAL if the kernel never
   *     makes huge pages here
   */
  void collapse(long offset) {
    forParts(
        offset,
        offset + TmpfsPages.HUGE_BYTES,
        (piece, from, to) -> {
          if (LibC.INSTANCE.madvise(piece.addressOf(from), to - from, MADV_COLLAPSE) != 0) {
            Errno errno = Errno.of(LibC.errno());
            if (errno == Errno.ENOMEM || errno == Errno.EINVAL) {
              throw new FsException(errno, "madvise of region " + inode + ": " + errno);
            }
          }
        });
  }

  /**
   * Maps the pages of a range into this process, so that reads take no page faults. The caller
   * holds the shared lock.
   */
  void prefault(long offset, long end) {
    extents.forEach(
        offset,
        end,
        (start, stop) ->
            forParts(
                start,
                stop,
                (piece, from, to) ->
                    LibC.INSTANCE.madvise(
                        piece.addressOf(from), to - from, LibC.MADV_POPULATE_READ)));
  }

  /** True only once for each mapping of the chunk around an offset. */
  boolean takePrefaultTurn(long offset) {
    MappedChunk chunk = mapped.get(MappedChunk.indexOf(offset));
    return chunk != null && chunk.takePrefaultTurn();
  }

  /** Operations on the bytes. */
  public MemoryBytes bytes() {
    return bytes;
  }

  /**
   * Gives zeroed memory to those pages of a range that have none.
   *
   * @throws FsException ENOSPC, and then nothing has changed
   * @throws Allowances.Needed if a quota may limit the region; nothing has changed then, too
   */
  void allocate(long offset, long end) {
    allocate(offset, end, Runnable::run);
  }

  /**
   * @param copier runs the slow part in this thread, perhaps by {@link RegionLock#runUnlocked}
   */
  void allocate(long offset, long end, Executor copier) {
    allocate(gapsIn(offset, end), gaps -> reserve(gaps, copier));
  }

  /** Whether a running fill has one of the range's pages. */
  boolean isClaimed(long offset, long end) {
    return claimed != null && claimed.intersects(TmpfsPages.down(offset), TmpfsPages.up(end));
  }

  /**
   * As {@link #allocate}, for all ranges or none. Under a quota it is none, because the file's
   * other parts may need the room. So it is on a host that is nearly full, for other files.
   */
  boolean tryAllocateAhead(ExtentSet ranges, Executor copier) {
    long free = host.budget().limitBytes() - host.budget().usedBytes();
    if (ranges.bytes() == 0
        || ranges.bytes() > free / 4
        || isClaimed(ranges.nextMember(0), ranges.end())
        || !host.allowances().allows(inode, Long.MAX_VALUE)) {
      return false;
    }
    ExtentSet gaps = new ExtentSet();
    ranges.forEach(
        0, Long.MAX_VALUE, (from, to) -> gapsIn(from, to).forEach(0, Long.MAX_VALUE, gaps::add));
    try {
      allocate(gaps, pages -> reserve(pages, copier));
      return true;
    } catch (FsException e) {
      if (e.errno() != Errno.ENOSPC) {
        throw e;
      }
      return false;
    }
  }

  private ExtentSet gapsIn(long offset, long end) {
    return extents.gaps(TmpfsPages.down(offset), TmpfsPages.up(end));
  }

  /**
   * Stores into a range. Pages without memory need the exclusive lock and a source in memory, and
   * fail as in {@link #allocate}.
   *
   * @param copier as for {@link #allocate}
   */
  void write(long offset, long length, MemoryBytes.Source source, Executor copier) {
    long end = offset + length;
    try {
      if (extents.contains(offset, end)) {
        copier.execute(() -> bytes.write(offset, length, source));
      } else {
        allocate(
            gapsIn(offset, end), gaps -> writeNew(gaps, new Write(offset, end, source), copier));
      }
    } finally {
      slot.tracker().add(offset, end);
    }
  }

  private record Write(long offset, long end, MemoryBytes.Source source) {}

  /**
   * A system call fills the pages, which spares clearing and mapping them. But it locks the whole
   * file, so beside other fills a large host copies through the mapping.
   */
  private void writeNew(ExtentSet pages, Write write, Executor copier) {
    assert write.source.isInMemory();
    ExtentSet holes = extents.gaps(write.offset, write.end);
    boolean alone = claimedBytes() == pages.bytes();
    boolean maps =
        !alone
            && pages.bytes() >= PARALLEL_BYTES
            && host.environment().processors() >= PARALLEL_PROCESSORS;
    int fd = host.files().open(inode, fileMade ? 0 : LibC.O_CREAT);
    try {
      fileMade = true;
      countAhead();
      // A small file is extended last, or a tmpfs with huge=within_size would give it a huge page.
      if (!alone || pages.end() > MappedChunk.BYTES) {
        extendFile(fd, pages.end());
      }
      copier.execute(() -> copy(write, maps && tryPopulate(pages) ? new ExtentSet() : holes, fd));
      extendFile(fd, pages.end());
    } catch (FsException e) {
      BackingFiles.setLength(fd, inode, fileBytes);
      pages.forEach(0, Long.MAX_VALUE, (from, to) -> BackingFiles.punch(fd, inode, from, to));
      throw e;
    } finally {
      LibC.INSTANCE.close(fd);
    }
  }

  /** The holes come first, because they can fail. */
  private void copy(Write write, ExtentSet holes, int fd) {
    long base = write.source.addressOrZero() - write.offset;
    holes.forEach(
        write.offset,
        write.end,
        (from, to) -> BackingFiles.write(fd, inode, from, base + from, to - from));
    holes
        .gaps(write.offset, write.end)
        .forEach(
            write.offset,
            write.end,
            (from, to) -> bytes.write(from, to - from, write.source.after(from - write.offset)));
  }

  /** Gives memory to claimed pages. If that fails, a write tells why, or needs no mapping. */
  private boolean tryPopulate(ExtentSet pages) {
    boolean[] all = {true};
    try {
      pages.forEach(0, Long.MAX_VALUE, (from, to) -> all[0] &= tryPopulate(from, to) == to);
      return all[0];
    } catch (FsException e) {
      return false;
    }
  }

  /**
   * Returns a descriptor, which the caller closes. A fill through it needs no lock: nobody else
   * touches the pages before {@link #endFill}.
   */
  int openToFill(long end) {
    extendFile(end);
    return host.files().open(inode);
  }

  /** Frees the pages of a fill that has failed. */
  void cancelFill(int fd, long offset, int length) {
    BackingFiles.punch(fd, inode, offset, offset + length);
  }

  /** Adds the filled pages to the set. */
  void endFill(long offset, long end) {
    allocate(gapsIn(offset, end), gaps -> countAhead());
  }

  private void allocate(ExtentSet gaps, Consumer<ExtentSet> giveMemory) {
    if (gaps.bytes() == 0) {
      return;
    }
    long needed = extents.bytes() + claimedBytes() + gaps.bytes();
    if (!host.allowances().allows(inode, needed)) {
      throw new Allowances.Needed(needed);
    }
    if (fillBytes > 0) {
      host.budget().requireSpare(gaps.bytes());
    }
    if (!host.budget().tryReserve(gaps.bytes())) {
      throw noRoom();
    }
    claim(gaps);
    boolean done = false;
    try {
      giveMemory.accept(gaps);
      gaps.forEach(0, Long.MAX_VALUE, extents::add);
      countedBytes = extents.bytes();
      if (countedBytes >= fillBytes) {
        fillBytes = 0;
      }
      changed();
      done = true;
    } finally {
      endClaim(gaps);
      if (!done) {
        countAhead();
        host.budget().release(gaps.bytes());
      }
    }
  }

  private void claim(ExtentSet pages) {
    ExtentSet all = claimed != null ? claimed : new ExtentSet();
    long before = all.bytes();
    pages.forEach(0, Long.MAX_VALUE, all::add);
    claimed = all;
    assert all.bytes() == before + pages.bytes() : "two fills have claimed one page";
  }

  private void endClaim(ExtentSet pages) {
    ExtentSet all = Objects.requireNonNull(claimed);
    pages.forEach(0, Long.MAX_VALUE, all::remove);
    claimed = all.bytes() == 0 ? null : all;
  }

  private long claimedBytes() {
    return claimed == null ? 0 : claimed.bytes();
  }

  /**
   * To be called when the file exists, and before it gets the memory. After a crash, the slot then
   * never says less than the file holds, and a slot with memory but no file means a loss.
   */
  private void countAhead() {
    slot.setAllocatedBytes(extents.bytes() + claimedBytes());
  }

  private void reserve(ExtentSet gaps, Executor copier) {
    extendFile(gaps.end());
    countAhead();
    try {
      copier.execute(() -> {
        host.files().reserve(inode, gaps);
        gaps.forEach(0, Long.MAX_VALUE, (from, to) -> forParts(from, to, RegionMemory::populate));
      });
    } catch (FsException e) {
      gaps.forEach(0, Long.MAX_VALUE, (from, to) -> host.files().punch(inode, from, to));
      throw e;
    }
  }

  /**
   * Extends the file to the end of a chunk, because chunks are mapped as a whole. This costs
   * nothing, as the file is sparse.
   */
  private void extendFile(long end) {
    if (end > fileBytes) {
      long length = MappedChunk.endAround(end - 1);
      host.files().setLength(inode, length, !fileMade);
      fileMade = true;
      fileBytes = length;
    }
  }

  private void extendFile(int fd, long end) {
    if (end > fileBytes) {
      long length = MappedChunk.endAround(end - 1);
      BackingFiles.setLength(fd, inode, length);
      fileBytes = length;
    }
  }

  /**
   * Touches the pages. This is cheaper than one page fault for each of them during the copy that
   * follows. Also, only a page that was touched looks like data in a later scan.
   */
  private static void populate(MappedChunk piece, long from, long to) {
    long address = piece.addressOf(from);
    if (LibC.INSTANCE.madvise(address, to - from, LibC.MADV_POPULATE_WRITE) != 0) {
      // Kernels before 5.14 do not know MADV_POPULATE_WRITE.
      for (long at = address; at < address + to - from; at += KernelPage.BYTES) {
        RawMemory.putByte(at, (byte) 0);
      }
    }
  }

  /**
   * Touches pages whose bytes the kernel may change at the same time, so this method must not store
   * anything itself. The pages hold memory or are claimed, and lie within the file. Returns the
   * offset up to which it succeeded.
   */
  public long tryPopulate(long from, long to) {
    long at = from;
    while (at < to) {
      long start = at;
      long end = Math.min(to, MappedChunk.endAround(at));
      boolean[] done = {false};
      forParts(
          start,
          end,
          (piece, a, b) ->
              done[0] =
                  LibC.INSTANCE.madvise(piece.addressOf(a), b - a, LibC.MADV_POPULATE_WRITE) == 0);
      if (!done[0]) {
        return at;
      }
      at = end;
    }
    return at;
  }

  /**
   * Makes a range read as zeros. Whole pages are freed, and parts of pages are cleared. The whole
   * pages must not be exposed.
   */
  public void free(long offset, long end) {
    long first = TmpfsPages.up(offset);
    long last = TmpfsPages.down(Math.min(end, extents.end()));
    bytes.zero(offset, Math.min(first, end));
    if (first <= last) {
      bytes.zero(last, Math.min(end, extents.end()));
    }
    if (!extents.intersects(first, last)) {
      return;
    }
    host.files().punch(inode, first, last);
    long freed = extents.remove(first, last);
    countedBytes = extents.bytes();
    slot.setAllocatedBytes(countedBytes);
    host.budget().release(freed);
  }

  /**
   * Frees everything. The region cannot be used afterwards. Nothing may be exposed or in use.
   *
   * @param open whether programs of this host may have the file open or mapped by passthrough; the
   *     file is then cut to length 0, so that they do not keep the old bytes
   */
  void drop(boolean open) {
    host.budget().releaseAfter(() -> delete(open), countedBytes);
    countedBytes = 0;
    extents = new ExtentSet();
  }

  private void delete(boolean open) {
    fileMade = false;
    host.pieces().unmapAll(mapped);
    if (open) {
      host.files().setLength(inode, 0, true);
    }
    host.files().delete(inode);
  }

  /**
   * Unmaps everything, and leaves the file to a later process. Nothing may be exposed or in use.
   */
  void unmap() {
    host.pieces().unmapAll(mapped);
  }

  public void closeExposures(long from, long to) {
    if (!mapped.isEmpty() && from < to) {
      host.exposures().closeOverlapping(piecesIn(from, to), from, to);
    }
  }

  /** Closes the exposures through which other hosts can write. */
  void closeWritableExposures() {
    host.exposures().closeWritable(mapped.values());
  }

  /** Closes the exposures whose pinned pages a program has freed through a mapping. */
  public void closeStaleExposures() {
    if (!mapped.isEmpty()) {
      host.exposures().closeStale(mapped.values());
    }
  }

  public int exposureCount() {
    return host.exposures().countOf(mapped.values());
  }

  long pinnedBytes() {
    return host.exposures().pinnedBytesOf(mapped.values());
  }

  private Collection<MappedChunk> piecesIn(long from, long to) {
    List<MappedChunk> pieces = new ArrayList<>();
    mapped.forEach((index, piece) -> {
      if (MappedChunk.start(index) < to && MappedChunk.start(index) + MappedChunk.BYTES > from) {
        pieces.add(piece);
      }
    });
    return pieces;
  }

  MappedChunk use(int index) {
    return host.pieces().use(inode, mapped, index);
  }

  void forParts(long from, long to, Part part) {
    for (long at = from; at < to; ) {
      long end = Math.min(to, MappedChunk.endAround(at));
      MappedChunk piece = use(MappedChunk.indexOf(at));
      try {
        part.use(piece, at, end);
      } finally {
        piece.release();
      }
      at = end;
    }
  }
}
