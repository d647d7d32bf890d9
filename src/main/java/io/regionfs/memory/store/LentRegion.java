package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.ExposedRange;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import java.lang.foreign.Arena;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A region at its home, for the programs of this host and for the calls of other hosts.
 *
 * <p>Its lock is held shared to touch bytes, and exclusive to allocate or free memory. Other hosts
 * touch exposed memory without this lock. So the exposures are closed before memory is freed.
 *
 * <p>Bytes beyond the size are zeros, unless a writer of another host has stored them and not yet
 * swapped the size. If that writer has died, they stay. So they are cleared before the size is
 * moved over them.
 */
public final class LentRegion {
  /** Most ranges in one answer: it must fit a message. */
  public static final int MAX_EXPOSURES = 512;

  /** The {@link #memoryMark} of a region that holds too little memory for a huge page. */
  static final long NOTHING_HUGE = 0;

  private final InodeId inode;

  /** Tells this region from others of the same inode, here or at other homes. */
  private final long id;

  private final long madeNanos;
  private final RegionSlot slot;
  private final RegionContext host;
  private final RegionMemory memory;
  private final AppendLock appendTurn;
  private final RegionLock lock;
  private final LentSlot lentSlot;
  private final LocalPageWriter overwrites;
  private final RegionShape shape;
  private final LentWords words;
  private final PassthroughTracker kernelUse;
  private final RegionRole role;
  private final RegionChanges changes;
  private final LayoutFence layoutFence;
  private final RegionReaders readers = new RegionReaders();

  /** Null unless this is a cached copy. */
  private volatile @Nullable PieceMemory pieces;

  private volatile boolean givenUp;

  LentRegion(InodeId inode, RegionSlot slot, RegionContext host) {
    this(inode, slot, host, new KnownAppends(host.environment()));
  }

  /**
   * @param appends that were made to the region before this object
   */
  LentRegion(InodeId inode, RegionSlot slot, RegionContext host, KnownAppends appends) {
    Environment environment = host.environment();
    this.id = environment.random().nextLong();
    this.madeNanos = environment.nanos();
    this.appendTurn = new AppendLock(environment);
    this.changes = new RegionChanges(this, appends, slot.state() == SlotLayout.IS_COPY);
    this.inode = inode;
    this.slot = slot;
    this.layoutFence = new LayoutFence(this);
    this.host = host;
    this.memory = new RegionMemory(inode, slot, host);
    this.lock = new RegionLock(environment, inode, memory, ReplicaRole.foundIn(slot.state()));
    this.lentSlot = new LentSlot(slot, lock, host);
    this.overwrites = new LocalPageWriter(slot, memory, lock, lentSlot);
    this.shape = new RegionShape(slot, memory, lock, lentSlot);
    this.words = new LentWords(this, memory, lock);
    this.kernelUse = new PassthroughTracker(slot, memory, lock, lentSlot, shape, environment);
    this.role = new RegionRole(slot, memory, lock, lentSlot);
  }

  /** The way to change the region for everybody but {@code PrimaryReplica}. */
  public RegionChanges changes() {
    return changes;
  }

  public LayoutFence layoutFence() {
    return layoutFence;
  }

  public RegionReaders readers() {
    return readers;
  }

  /** A random number. It is another one when the region has left this home and come back. */
  public long id() {
    return id;
  }

  /** For how long this process has had it. A promotion makes a new object. */
  long ageNanos() {
    return nanos() - madeNanos;
  }

  long nanos() {
    return host.environment().nanos();
  }

  RegionContext context() {
    return host;
  }

  public RegionSlot slot() {
    return slot;
  }

  /** Operations that need only the slot. */
  public LentSlot lentSlot() {
    return lentSlot;
  }

  public RegionStat stat() {
    return lentSlot.stat();
  }

  /** See {@link Region#changesSince}. The kernel does not say what it has written. */
  public WrittenRanges changesSince(long version) {
    return slot.isDirect() || lentSlot.isDirect()
        ? WrittenRanges.UNKNOWN
        : slot.follow(id, version);
  }

  /** Whether {@link #stat} would wait now. */
  public boolean isBusy() {
    return lock.isWantedExclusively()
        || (lentSlot.isDirect() && host.atomics() == AtomicCapability.DEVICE);
  }

  /**
   * Whether an append would only copy its bytes now: it needs no memory, no backup and no lock that
   * is taken.
   */
  public boolean canAppendAtOnce(long length) {
    if (changes().order() != null || isBusy() || !lock.sharedIfAlive()) {
      return false;
    }
    try {
      long end = slot.size();
      return lentSlot.direct() == null
          && memory.isLoaded()
          && memory.extents().contains(end, end + length);
    } finally {
      lock.unlockShared();
    }
  }

  public LocalPageWriter overwrites() {
    return overwrites;
  }

  /** Operations that allocate and free memory. */
  public RegionShape shape() {
    return shape;
  }

  /** Atomic operations on single words. */
  public LentWords words() {
    return words;
  }

  public AppendLock appendTurn() {
    return appendTurn;
  }

  /**
   * Takes over the slot and the file of a former process. To be called before other threads know
   * the region.
   *
   * @return whether programs still use the file, which they opened in the mount of the former
   *     process
   */
  public boolean recover() {
    memory.recover();
    if (!slot.isDirect() || slot.isMoving()) {
      return false;
    }
    boolean used = kernelUse.recover(host.files().length(inode));
    if (used) {
      host.leftMappings().add(kernelUse);
    }
    return used;
  }

  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    lock.shared();
    try {
      PassthroughMode direct = lentSlot.direct();
      if (direct != null && !direct.readsMemory(offset, length)) {
        requireStaging(length, bounceBuffer);
        sink.accept(
            bounceBuffer.address(), direct.file().read(offset, length, bounceBuffer.address()));
        return;
      }
      int bytes = (int) Math.max(0, Math.min(length, slot.size() - offset));
      if (bytes == 0) {
        sink.accept(bounceBuffer.address(), 0);
      } else {
        memory.bytes().read(offset, bytes, bounceBuffer, sink);
      }
    } finally {
      lock.unlockShared();
    }
  }

  /** An aligned word near the start, for display only. 0 if it cannot be read at once. */
  public long peekWord(int offset) {
    if (lock.isWantedExclusively() || !lock.sharedIfAlive()) {
      return 0;
    }
    try (Arena arena = Arena.ofConfined()) {
      if (memory.hasNoFile() || lock.refusesEverything()) {
        return 0;
      }
      long start = arena.allocate(offset + Long.BYTES, Long.BYTES).address();
      var _ = host.files().readStart(inode, start, offset + Long.BYTES);
      return RawMemory.getLong(start + offset);
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Copies all bytes of a region that nobody writes, and returns their number. -1 if it has more
   * than {@code most}, or if programs of this host may change it through the kernel.
   */
  int copyTo(long address, int most) {
    if (!lock.sharedIfAlive()) {
      return -1;
    }
    try {
      long size = slot.size();
      // The only direct copies are cached copies, which no program writes.
      if ((lentSlot.direct() != null && slot.state() != SlotLayout.IS_COPY)
          || size > most
          || (size > 0 && memory.hasNoFile())
          || lock.refusesEverything()
          || slot.isBuffered()
          || !changes.mayBeRead()) {
        return -1;
      }
      return size == 0 ? 0 : host.files().readStart(inode, address, (int) size);
    } finally {
      lock.unlockShared();
    }
  }

  public void write(long offset, long length, MemoryBytes.Source source) {
    Boolean _ =
        storing(
            offset,
            length,
            offset,
            source.isInMemory(),
            copier -> {
              PassthroughMode direct = lentSlot.direct();
              if (direct != null) {
                direct.write(offset, length, source);
              } else {
                memory.write(offset, length, source, copier);
                lentSlot.touch();
                slot.growTo(offset + length);
              }
              return true;
            });
  }

  /** For the region of a cached copy, before other threads know it. */
  PieceMemory keepPieces(Fabric fabric) {
    PieceMemory made = new PieceMemory(slot, memory, lock, fabric, host.files().newFillMappings());
    pieces = made;
    return made;
  }

  /**
   * A repair, move or restore fills the region. Until it holds so many bytes, each allocation needs
   * {@linkplain SpareRegions#require spare memory}.
   */
  public void fillFromSpare(long bytes) {
    memory.fillFromSpare(bytes);
  }

  /** Gives this empty region the file of a whole cached copy, by a hard link. */
  void link(LentRegion replica) {
    lock.exclusiveToWrite();
    try {
      memory.link(replica.host.files().path(inode), replica.slot.allocatedBytes());
      slot.growTo(replica.slot.size());
    } finally {
      lock.unlockExclusive();
    }
  }

  /** As {@link SpareRegion#freeze}. */
  void freeze(Instant modified) {
    lock.exclusive();
    try {
      if (!host.files().isFrozen(inode)) {
        host.files().freeze(inode, slot.size(), modified);
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  InodeId inode() {
    return inode;
  }

  /** Whether another program has removed its file. That stays true when it is given up. */
  public boolean hasLostFile() {
    return givenUp || memory.hasLostFile();
  }

  void onGivenUp() {
    givenUp = true;
  }

  /** Reads a range within a cached copy, without mapping it. */
  void readUnmapped(long offset, int length, long address) {
    lock.shared();
    try {
      host.files().read(inode, offset, address, length);
    } finally {
      lock.unlockShared();
    }
  }

  /** Writes bytes and leaves the size as it is. The caller has the turn to append. */
  void fill(long offset, long length, MemoryBytes.Source source) {
    Boolean _ =
        storing(
            offset,
            length,
            0,
            source.isInMemory(),
            copier -> {
              if (lentSlot.direct() != null) {
                throw new FsException(Errno.EIO, "a part of file " + inode + " is passed through");
              }
              memory.write(offset, length, source, copier);
              return true;
            });
  }

  public boolean hasMemory(long offset, long length) {
    lock.shared();
    try {
      return memory.extents().contains(offset, offset + length);
    } finally {
      lock.unlockShared();
    }
  }

  /** Writes at the end and returns the offset. The caller has the turn to append. */
  public long append(long length, MemoryBytes.Source source) {
    while (true) {
      long end = slot.size();
      OffsetChecks.checkWrite(end, length);
      long offset =
          storing(
              end,
              length,
              end,
              source.isInMemory(),
              copier -> tryAppend(end, length, source, copier));
      if (offset >= 0) {
        return offset;
      }
    }
  }

  /** Returns −1 if the file does not end there any more. */
  private long tryAppend(long end, long length, MemoryBytes.Source source, Executor copier) {
    PassthroughMode direct = lentSlot.direct();
    if (direct != null) {
      return direct.append(length, source);
    }
    // The lock prevents a shrink. Plain writes may still extend the file, because they do not wait
    // for an append.
    if (slot.size() != end) {
      return -1;
    }
    memory.write(end, length, source, copier);
    lentSlot.touch();
    slot.growTo(end + length);
    return end;
  }

  private static void requireStaging(int length, TransferBuffer bounceBuffer) {
    if (length > bounceBuffer.capacity()) {
      throw new IllegalArgumentException("staging holds less than " + length + " bytes");
    }
  }

  /**
   * Runs a store into a range under the region's lock. Unless the region is direct, the bytes
   * between the size and {@code cleanTo} are zeros then. The store is repeated if it needs an
   * allowance.
   *
   * @param allocates whether the store gives the range its memory itself, as a fill. Otherwise it
   *     finds memory and the shared lock, so it may wait for a transfer
   * @param store gets the copier for {@link RegionMemory#write}
   */
  private <T> T storing(
      long offset, long length, long cleanTo, boolean allocates, Function<Executor, T> store) {
    long end = offset + length;
    return lentSlot.withAllowance(() -> {
      lock.sharedToWrite();
      if (lentSlot.direct() == null
          && !(memory.extents().contains(offset, end) && shape.isCleanTo(cleanTo))) {
        lock.unlockShared();
        lockToFill(offset, end, cleanTo);
        try {
          if (lentSlot.direct() == null) {
            if (allocates) {
              return store.apply(lock::runUnlocked);
            }
            memory.allocate(offset, end, lock::runUnlocked);
          }
          lock.sharedToo();
        } finally {
          lock.unlockFill();
        }
      }
      try {
        return store.apply(Runnable::run);
      } finally {
        lock.unlockShared();
      }
    });
  }

  /** Bytes beyond the size may be those of a running fill, so clearing them waits for all fills. */
  private void lockToFill(long offset, long end, long cleanTo) {
    lock.exclusiveToFill(
        () -> !lentSlot.isDirect() && !memory.isClaimed(offset, end) && shape.isCleanTo(cleanTo),
        () -> {
          if (!lentSlot.isDirect()) {
            shape.cleanTo(cleanTo);
          }
        });
  }

  /** Makes sure that a later write of this range finds memory. Nobody can see this. */
  public void reserve(long offset, long length) {
    Boolean _ = storing(offset, length, offset, false, copier -> true);
  }

  /** The same for the holder of a buffer lease, whose bytes may be arriving beyond the size. */
  public void reserveAhead(List<Range> ranges) {
    for (Range range : ranges) {
      Boolean _ = storing(range.from(), range.length(), 0, false, copier -> true);
    }
  }

  /** The pages of these ranges that have no memory. */
  List<Range> holesIn(List<Range> ranges) {
    return inEach(
        ranges,
        (range, found) ->
            memory
                .extents()
                .gaps(TmpfsPages.down(range.from()), TmpfsPages.up(range.to()))
                .forEach(0, Long.MAX_VALUE, found::add));
  }

  /** The ranges with memory in which these ranges begin. */
  List<Range> memoryAround(List<Range> ranges) {
    return inEach(
        ranges,
        (range, found) -> {
          ExtentSet extents = memory.extents();
          if (extents.contains(range.from(), range.to())) {
            found.add(extents.startOfRange(range.from()), extents.nextGap(range.from()));
          }
        });
  }

  private List<Range> inEach(List<Range> ranges, BiConsumer<Range, ExtentSet> search) {
    ExtentSet found = new ExtentSet();
    lock.shared();
    try {
      ranges.forEach(range -> search.accept(range, found));
    } finally {
      lock.unlockShared();
    }
    return Range.listOf(found);
  }

  /** Gives the region this {@link BufferLease}, whatever it has now. */
  public void setBufferLease(long number) {
    var _ = replaceBufferLease(slot.bufferLease(), number);
  }

  /** As {@link RegionChanges#replaceBufferLease}, at this host only. */
  public boolean replaceBufferLease(long expected, long next) {
    lock.exclusiveToWrite();
    try {
      if (slot.bufferLease() != expected || expected == next) {
        return slot.bufferLease() == next;
      }
      slot.setBufferLease(next);
    } finally {
      lock.unlockExclusive();
    }
    try {
      shape.trim();
    } finally {
      if (slot.state() != SlotLayout.IS_COPY) {
        host.bufferRecalls().onChanged(this);
      }
    }
    return true;
  }

  /** Has another host's buffered writes delivered, and waits a moment for that. */
  void awaitRecall() {
    if (slot.isBuffered() && slot.state() != SlotLayout.IS_COPY) {
      host.bufferRecalls().awaitRecall(this);
    }
  }

  /** One-sided writes that have begun are repeated. */
  void beginEpoch() {
    lock.exclusive();
    try {
      slot.shrinkTo(Long.MAX_VALUE);
    } finally {
      lock.unlockExclusive();
    }
  }

  /** The first byte at or after an offset that is in memory; −1 if there is none. */
  public long nextData(long offset) {
    lock.shared();
    try {
      long found = memory.extents().nextMember(offset);
      return found < slot.size() ? found : -1;
    } finally {
      lock.unlockShared();
    }
  }

  /** Waits until all reads of this host have ended that are in progress. */
  public void awaitReads() {
    lock.exclusive();
    lock.unlockExclusive();
  }

  /** Closes all exposures. */
  public void withdraw() {
    lock.exclusive();
    try {
      memory.closeExposures(0, Long.MAX_VALUE);
    } finally {
      lock.unlockExclusive();
    }
  }

  /** What other hosts know of the region does not suffice to change it any more. */
  public void fence() {
    lock.exclusive();
    try {
      memory.closeWritableExposures();
      slot.shrinkTo(Long.MAX_VALUE);
    } finally {
      lock.unlockExclusive();
    }
  }

  public long seek(long offset, boolean hole) {
    lock.shared();
    try {
      PassthroughMode direct = lentSlot.direct();
      long size = direct != null ? direct.sync() : slot.size();
      long found = -1;
      if (direct != null) {
        found = direct.file().seek(offset, hole);
      } else if (offset < size) {
        found = hole ? memory.extents().nextGap(offset) : memory.extents().nextMember(offset);
      }
      if (found < 0 || (!hole && found >= size)) {
        throw new FsException(Errno.ENXIO, "nothing to be found from " + offset);
      }
      return Math.min(found, size);
    } finally {
      lock.unlockShared();
    }
  }

  /** A number that changes when pages get memory, or {@link #NOTHING_HUGE}. */
  long memoryMark() {
    if (!memory.isLoaded() || !lock.sharedIfAlive()) {
      return NOTHING_HUGE;
    }
    try {
      PassthroughMode direct = lentSlot.direct();
      long bytes = direct != null ? direct.file().state().bytes() : slot.allocatedBytes();
      if (bytes < TmpfsPages.HUGE_BYTES) {
        return NOTHING_HUGE;
      }
      return direct != null ? -bytes : memory.changes();
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Makes a huge page of the next aligned range that holds memory throughout, as {@link
   * RegionMemory#collapse} does. Returns where the range ends, or −1 if there is none.
   */
  long collapseNext(long offset) {
    lock.shared();
    try {
      PassthroughMode direct = lentSlot.direct();
      ExtentSet extents = memory.extents();
      long end = offset;
      while (true) {
        long start = direct != null ? direct.file().seek(end, false) : extents.nextMember(end);
        if (start < 0) {
          return -1;
        }
        end = direct != null ? direct.file().seek(start, true) : extents.nextGap(start);
        long first = TmpfsPages.upHuge(start);
        if (end - first >= TmpfsPages.HUGE_BYTES) {
          memory.collapse(first);
          return first + TmpfsPages.HUGE_BYTES;
        }
        if (end <= start) {
          return -1; // the file became shorter
        }
      }
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Exposures of a range, in the order of their offsets and complete up to {@code coveredTo}, and
   * perhaps of other ranges.
   *
   * @param loan not 0: they are for one transfer, after which {@link LentMemory#endLoan} is due
   */
  public record Exposed(List<ExposedRange> exposures, long coveredTo, long loan) {}

  /** Exposes the memory in a range. For a writer, the whole range gets memory first. */
  public Exposed expose(KeyRequest ask) {
    return expose(ask, new ExtentSet());
  }

  /** The same, and also for ranges behind it that the writer will need, if memory is to spare. */
  public Exposed expose(KeyRequest ask, ExtentSet ahead) {
    return lentSlot.withAllowance(
        () -> ask.wanted().writes() ? exposeToWriter(ask, ahead) : exposeToReader(ask));
  }

  private Exposed exposeToWriter(KeyRequest ask, ExtentSet ahead) {
    lockToFill(ask.from(), ask.to(), 0);
    try {
      return grant(ask, ahead);
    } finally {
      lock.unlockFill();
    }
  }

  private Exposed exposeToReader(KeyRequest ask) {
    Exposed exposed;
    lock.exclusive();
    try {
      exposed = grant(ask, new ExtentSet());
    } finally {
      lock.unlockExclusive();
    }
    if (ask.to() - ask.from() >= SpareRegion.PIECE_BYTES && memory.takePrefaultTurn(ask.from())) {
      host.environment()
          .execute(() -> prefault(TmpfsPages.up(ask.to()), MappedChunk.endAround(ask.from())));
    }
    return exposed;
  }

  /**
   * A host that fetches a whole piece will want the rest of the chunk. Over TCP, the thread that
   * sends it would take a page fault for each 64 KiB. Programs may free pages of a direct region,
   * which this would allocate again.
   */
  private void prefault(long from, long to) {
    for (long at = from; at < to && lock.sharedIfAlive(); at += SpareRegion.PIECE_BYTES) {
      try {
        if (lentSlot.isDirect() || !memory.isLoaded()) {
          return;
        }
        memory.prefault(at, Math.min(to, at + SpareRegion.PIECE_BYTES));
      } catch (FsException e) {
        return; // the chunk cannot be mapped again, which a read reports
      } finally {
        lock.unlockShared();
      }
    }
  }

  private Exposed grant(KeyRequest ask, ExtentSet ahead) {
    long offset = ask.from();
    long end = ask.to();
    long limit = Long.MAX_VALUE;
    PassthroughMode direct = lentSlot.direct();
    PieceMemory cached = pieces;
    if (cached != null && direct == null) {
      return cached.expose(ask, host.exposures());
    }
    boolean grows = !memory.extents().contains(offset, end);
    if (direct != null) {
      limit = direct.prepare(offset, end, ask.wanted().writes());
    } else if (ask.wanted().writes()) {
      memory.allocate(offset, end, lock::runUnlocked);
      end = memory.tryAllocateAhead(ahead, lock::runUnlocked) ? ahead.end() : end;
    }
    return new KeyGrant(memory, slot, host.exposures(), ask.extendedTo(end), limit).answer(grows);
  }

  /**
   * Returns the file for the kernel, or null if the kernel has it already. Null also if a quota
   * limits the memory of the file, because the kernel would not ask for an allowance, and if the
   * file should have copies, because the kernel would not change them.
   */
  public @Nullable BackingFile passThrough() {
    if (!mayPassThrough()) {
      return null;
    }
    PassthroughMode mode = kernelUse.begin();
    return mode == null ? null : new LentFile(this, mode);
  }

  /** As far as copies and quotas are concerned. */
  public boolean mayPassThrough() {
    return !changes.areCopiesWanted() && !host.allowances().askIfLimited(lentSlot);
  }

  /** To be called when the kernel has closed the file. Mappings may still use it. */
  public void endPassThrough(PassthroughMode mode) {
    if (!kernelUse.end(mode)) {
      host.leftMappings().add(kernelUse);
    }
  }

  /** Whether any program of this host has the file open or mapped through the kernel. */
  boolean isUsedByKernel() {
    return kernelUse.isUsed();
  }

  public int exposureCount() {
    return memory.exposureCount();
  }

  public long pinnedBytes() {
    return memory.pinnedBytes();
  }

  public RegionRole role() {
    return role;
  }

  void requireOnArrival() {
    lock.requireOnArrival();
  }

  /** Who uses the region after it is gone hears this version. */
  void leftInVersion(long version) {
    lock.leftInVersion(version);
  }

  /**
   * Waits until no thread uses the region, closes the exposures, and frees everything.
   *
   * @param open see {@link RegionMemory#drop}
   */
  public void drop(SlotTable slots, boolean open) {
    boolean lived = lock.exclusiveToEnd();
    try {
      if (lived) {
        memory.closeExposures(0, Long.MAX_VALUE);
        kernelUse.drop();
        slot.retire();
        memory.drop(open);
        slots.vacate(slot);
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  /** Ends this object, and leaves the slot and the memory to another one. */
  public void handOn() {
    boolean lived = lock.exclusiveToEnd();
    try {
      if (lived) {
        memory.closeExposures(0, Long.MAX_VALUE);
        memory.unmap();
        memory.handOn();
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  /** Ends all use of the memory in this process, and leaves the memory to the next process. */
  public void leave() {
    boolean lived = lock.exclusiveToEnd();
    try {
      if (lived) {
        kernelUse.leave();
        memory.closeExposures(0, Long.MAX_VALUE);
        memory.unmap();
      }
    } finally {
      lock.unlockExclusive();
    }
  }
}
