package io.regionfs.fs;

import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.fs.inodes.ExportedFiles;
import io.regionfs.fs.inodes.FileLosses;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.inodes.SmallFiles;
import io.regionfs.fs.pages.FetchedBytes;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.RangeWrite;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionCopy;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.metadata.LossMark;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An open file whose bytes are a region. Flush and fsync wait for the writes that were buffered,
 * and fsync checks that the file still exists at its home.
 */
final class RegionFile implements OpenFile {
  /**
   * The most that one call copies. Between two calls, the copy can be interrupted, and others can
   * write the file.
   */
  private static final long MAX_COPY_BYTES = 64 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(RegionFile.class);
  private static final RegionStat EMPTY = new RegionStat(0, 0, Instant.EPOCH, Instant.EPOCH);

  private final OpenInodes.Hold hold;
  private final OpenFlags flags;
  private final FileLocks locks;
  private final FileWords words;
  private final boolean keepsPages;
  private final ExportedFiles exporters;
  private final SmallFiles.Reader small;
  private final ExportedFiles.@Nullable Writer writer;
  private final FileLosses losses;
  private final Buffering buffering = new Buffering();

  /** Null unless the file is open for writing. */
  private final FileLosses.@Nullable Writer lossReports;

  /** The failed write-back that precedes this open or its last sync. */
  private volatile @Nullable FsException syncedFailure;

  /** The failed write-back that no close reports. */
  private volatile @Nullable FsException knownFailure;

  /**
   * A later one is reported once to each process, by its lock owner. The kernel tells only the
   * first close of the file, which may be that of a reader or a child.
   */
  private final Map<Long, FsException> reported = new ConcurrentHashMap<>();

  /**
   * {@link #close} also closes the hold.
   *
   * @param opener the thread that opened the file
   */
  RegionFile(
      OpenInodes.Hold hold,
      OpenFlags flags,
      FileLocks locks,
      boolean keepsPages,
      ExportedFiles exporters,
      SmallFiles smallFiles,
      FileWords.Host wordHost,
      int opener) {
    this.small = smallFiles.new Reader(hold.inode().id());
    this.exporters = exporters;
    this.writer = flags.write() ? exporters.opened(hold.inode().id(), opener) : null;
    this.hold = hold;
    this.flags = flags;
    this.locks = locks;
    this.losses = hold.inode().losses();
    this.lossReports = flags.write() ? losses.newWriter(opener) : null;
    this.words = new FileWords(wordHost, hold.inode(), locks, lossReports, this::explained);
    this.keepsPages = keepsPages;
    this.knownFailure = flags.write() ? hold.inode().pages().lastFailure() : null;
    this.syncedFailure = knownFailure;
    if (flags.read() && flags.write()) {
      hold.inode().room().onOpenedToReadAndWrite();
    }
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    checkRead(offset, length);
    long blockings = losses.blockings();
    requireWhole();
    if (mayBeSmall() && small.read(offset, length, bounceBuffer, sink, false)) {
      return;
    }
    Region region = regionIfWritten();
    if (region == null) {
      sink.accept(bounceBuffer.address(), 0);
      return;
    }
    try {
      region.read(offset, length, bounceBuffer, checked(sink, blockings));
    } catch (FsException e) {
      throw explained(e);
    }
  }

  @Override
  public void readPages(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    readPages(offset, length, bounceBuffer, FetchedBytes.NONE, sink);
  }

  @Override
  public void readPages(
      long offset, int length, TransferBuffer bounceBuffer, FetchedBytes ahead, ReadSink sink) {
    checkRead(offset, length);
    long blockings = losses.blockings();
    losses.requirePagesReadable(length);
    if (mayBeSmall()
        && hold.inode()
            .pages()
            .tryReadUnrecorded(
                offset, length, () -> small.read(offset, length, bounceBuffer, sink, true))) {
      return;
    }
    Region region = regionIfWritten();
    if (region == null) {
      sink.accept(bounceBuffer.address(), 0);
      return;
    }
    try {
      Range pages = new Range(offset, offset + length);
      hold.inode().pages().read(region, pages, bounceBuffer, ahead, checked(sink, blockings));
    } catch (FsException e) {
      throw explained(e);
    }
  }

  /**
   * The read may have waited for another host's buffer, and that may have turned out to be lost.
   */
  private ReadSink checked(ReadSink sink, long blockings) {
    ReadSink whole =
        sink.replacedBy((address, count) -> {
          losses.requireUnblockedSince(blockings);
          sink.accept(address, count);
        });
    return hold.inode().wordBytes() > 1 ? new ReadSink.OfWholeWords(whole) : whole;
  }

  /** Whether to try {@link SmallFiles}. An attached region is read without a call. */
  private boolean mayBeSmall() {
    hold.inode().requireUsable();
    return !hold.inode().isAttached();
  }

  /** The region to read from. Null while nobody has written the file, which is then empty. */
  private static @Nullable Region toCopy(OpenFile file, long offset) {
    if (file instanceof SealedFile sealed) {
      OffsetChecks.checkOffset(offset);
      return sealed.toCopy();
    }
    if (!(file instanceof RegionFile other)) {
      throw new FsException(Errno.EXDEV, "a file of another kind");
    }
    other.checkRead(offset, 0);
    other.requireWhole();
    return other.regionIfWritten();
  }

  private void checkRead(long offset, int length) {
    requireReadable();
    OffsetChecks.checkOffset(offset);
    OffsetChecks.checkOffset(length);
    markRead();
  }

  @Override
  public void requireWhole() {
    losses.requireReadable();
  }

  @Override
  public void markRead() {
    if (flags.marksRead() && !hasOrigin()) { // as for a SealedFile
      hold.inode().accessTime().read();
    }
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length, boolean append) {
    write(new RangeWrite(offset, source, position, length), append, false);
  }

  @Override
  public void writeBehind(
      long offset, TransferBuffer source, int position, int length, boolean append) {
    write(new RangeWrite(offset, source, position, length), append, !locks.holdsAny());
  }

  private void write(RangeWrite write, boolean append, boolean mayBuffer) {
    requireWritable();
    OffsetChecks.checkOffset(append ? 0 : write.offset());
    OffsetChecks.checkOffset(write.length());
    if (write.length() == 0) {
      return;
    }
    if (!append) {
      OffsetChecks.checkWrite(write.offset(), write.length());
    }
    try {
      Region region = hold.inode().regionToChange();
      if (mayBuffer) {
        region.writeBehind(write, append, buffering);
      } else if (append) {
        locks.write(() -> region.append(write.source(), write.position(), write.length()));
      } else {
        locks.write(() -> write.applyTo(region));
      }
    } catch (FsException e) {
      throw explained(e);
    }
  }

  /** A dead holder's lock passes on after its lease, and must not leave the file blocked. */
  private final class Buffering implements Region.Buffering {
    @Override
    public boolean isAllowed() {
      return !locks.forbidBuffering();
    }

    @Override
    public boolean isAllowedWithBackups() {
      return hold.inode().writesBehind();
    }
  }

  private void deliver(boolean flushes) {
    try {
      hold.inode().deliver(flushes);
    } catch (FsException e) {
      throw explained(e);
    }
  }

  @Override
  public FileWords words() {
    return words;
  }

  @Override
  public boolean hasOrigin() {
    return hold.inode().hasOrigin();
  }

  @Override
  public long copyFrom(OpenFile file, long from, long to, long length, TransferBuffer buffer) {
    requireWritable();
    long bytes = Math.min(length, MAX_COPY_BYTES);
    FileLosses ofSource = file instanceof RegionFile other ? other.losses : losses;
    long blockings = ofSource.blockings();
    Region source = toCopy(file, from);
    OffsetChecks.checkWrite(to, bytes);
    boolean same = file instanceof RegionFile other && other.hold.inode() == hold.inode();
    if (same && from < to + bytes && to < from + bytes) {
      throw new FsException(Errno.EINVAL, "a copy of a range into itself");
    }
    if (source == null || bytes == 0) {
      return 0;
    }
    try {
      Region target = hold.inode().regionToChange();
      AtomicLong copied = new AtomicLong();
      locks.write(() -> copied.set(target.copyFrom(source, from, to, bytes)));
      if (copied.get() == Region.NOT_AT_HOME) {
        RegionCopy copy = new RegionCopy(source, target, buffer);
        locks.write(() -> copied.set(copy.copy(from, to, bytes)));
      }
      ofSource.requireUnblockedSince(blockings);
      return copied.get();
    } catch (FsException e) {
      throw explained(e);
    }
  }

  @Override
  public void kill(Kill privileges, Caller caller) {
    if (flags.write()) {
      try {
        if (hasOrigin()) { // only a write session hears of new privileges
          var _ = hold.inode().regionToChange();
        }
        hold.inode().privileges().kill(privileges, caller);
      } catch (FsException e) {
        throw hold.inode().orStale(e);
      }
    }
  }

  @Override
  public void writePages(long offset, TransferBuffer source, int position, int length) {
    try {
      requireWritable();
      OffsetChecks.checkWrite(offset, length);
      if (length > 0) {
        Region region = hold.inode().regionToChange();
        hold.inode().room().beforeWriteBack(region);
        int word = hold.inode().wordBytes();
        locks.writePages(
            () -> hold.inode().pages().write(region, offset, source, position, length, word));
      }
    } catch (FsException e) {
      FsException why = explained(e);
      onStoresLost(
          why, e instanceof FileLocks.LostException ? LossMark.LOCK_LOST : LossMark.of(why));
      throw why;
    } catch (RuntimeException e) {
      FsException why = new FsException(Errno.EIO, "a write-back has failed", e);
      onStoresLost(why, LossMark.of(why));
      throw e;
    }
  }

  /** In this order: the sync that reports the failure has to find its mark. */
  private void onStoresLost(FsException why, LossMark mark) {
    losses.onStoresLost(why, mark);
    hold.inode().pages().onStoresRefused(why);
  }

  @Override
  public void noteMapped() {
    hold.inode().noteMapped();
  }

  @Override
  public boolean remembersLostStores() {
    return losses.isMarkCommitted();
  }

  @Override
  public void dropPages(long offset, long length) {
    hold.inode().pages().drop(offset, offset + length);
  }

  @Override
  public void wroteThroughPages(
      long offset, TransferBuffer source, int position, int length, boolean kept) {
    hold.inode().pages().wroteThrough(offset, source.address() + position, length, kept);
  }

  @Override
  public void whileWritingThroughPages(long offset, int length, Runnable write) {
    hold.inode().pages().whileWriting(offset, length, write);
  }

  @Override
  public RegionStat stat() {
    locks.requireKept();
    Region region = regionIfWritten();
    try {
      return region == null ? EMPTY : region.stat();
    } catch (FsException e) {
      throw explained(e);
    }
  }

  @Override
  public boolean isUsable() {
    try {
      locks.requireKept();
      hold.inode().requireUsable();
      return !losses.mayBeBlocked();
    } catch (FsException e) {
      return false;
    }
  }

  @Override
  public boolean keepsPages() {
    return keepsPages;
  }

  @Override
  public void lock(LockRequest request, boolean wait) {
    boolean takes = request.kind() != LockRequest.Kind.UNLOCK;
    if (takes) {
      deliver(false);
    }
    locks.lock(request, wait, backing() == null);
    if (takes) {
      deliverUnderLock();
    }
  }

  /** Other threads may have written meanwhile. A failure must not hide that the lock is held. */
  private void deliverUnderLock() {
    try {
      hold.inode().deliver(false);
    } catch (FsException e) {
      LOG.debug("The next operation on inode {} fails too: {}", hold.inode().id(), e.getMessage());
    }
  }

  @Override
  public List<Long> formerOwners(LockRequest request) {
    return locks.formerOwners(request);
  }

  @Override
  public boolean grantsLocks() {
    return locks.areGrantedHere();
  }

  @Override
  public void recordLocks(LockRecords records, long handle) {
    locks.recordIn(records, handle);
  }

  @Override
  public void resumeLock(LockRequest lock, boolean lost) {
    locks.resume(lock, lost);
  }

  @Override
  public void changeUnderLocks(Runnable change) {
    locks.requireKept();
    locks.write(change);
  }

  @Override
  public @Nullable LockRequest conflicting(LockRequest request) {
    return locks.conflicting(request);
  }

  @Override
  public @Nullable BackingFile backing() {
    return hold.inode().backing(!flags.read());
  }

  @Override
  public boolean hasLocks() {
    return locks.holdsAny();
  }

  @Override
  public void flush(long lockOwner) {
    hold.onDescriptorClosed();
    locks.endPosixLocks(lockOwner);
    if (flags.write()) {
      hold.inode().requireUsable();
      deliver(true);
      FsException failed = hold.inode().pages().lastFailure();
      if (failed != null
          && !failed.equals(knownFailure)
          && !failed.equals(reported.put(lockOwner, failed))) {
        throw failed;
      }
    }
  }

  @Override
  public void fsync(boolean dataOnly) {
    fsync(dataOnly, 0, () -> true);
  }

  @Override
  public void fsync(boolean dataOnly, int thread, BooleanSupplier mayChange) {
    deliver(flags.write());
    reportLostStores(thread, mayChange);
    locks.requireKept();
    long before = losses.blockings();
    Region region = regionIfWritten();
    if (region == null) {
      return;
    }
    try {
      var _ = region.statOfEachPart();
    } catch (FsException e) {
      throw explained(e);
    }
    if (losses.wasBlockedSince(before)) { // the stat has found another host's buffer to be lost
      reportLostStores(thread, mayChange);
    }
  }

  /** Throws once for each failed write-back here, and for a mark that this open finds. */
  private void reportLostStores(int thread, BooleanSupplier mayChange) {
    FsException untold =
        lossReports == null ? losses.syncAsReader(mayChange) : syncAsWriter(lossReports, thread);
    if (untold != null) {
      Region attached = hold.inode().isAttached() ? regionIfWritten() : null;
      if (attached != null) {
        attached.seekRoomAgain(); // the program may make room, and store again
      }
      throw untold;
    }
  }

  private @Nullable FsException syncAsWriter(FileLosses.Writer reports, int thread) {
    FsException last = hold.inode().pages().lastFailure();
    FsException untold = reports.sync(thread, Objects.equals(last, syncedFailure) ? null : last);
    syncedFailure = last;
    if (untold == null || !untold.isLackOfRoom()) {
      knownFailure = last; // stores without room have left the mapping, which fails a close too
    }
    return untold;
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    requireWritable();
    OffsetChecks.checkOffset(offset);
    OffsetChecks.checkOffset(length);
    if (length == 0) {
      throw new FsException(Errno.EINVAL, "fallocate of nothing");
    }
    OffsetChecks.checkWrite(offset, length);
    try {
      Region region = hold.inode().regionToChange();
      allocate(region, mode, offset, length);
    } catch (FsException e) {
      throw explained(e);
    }
    if (mode != FallocateMode.ALLOCATE && mode != FallocateMode.ALLOCATE_KEEP_SIZE) {
      hold.inode().pages().zeroedAtHome(offset, offset + length);
    }
  }

  private void allocate(Region region, FallocateMode mode, long offset, long length) {
    Runnable change = () -> region.allocate(mode, offset, length);
    try {
      locks.write(change);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOSPC || !hold.inode().isPassed()) {
        throw e;
      }
      RegionStat file = region.stat();
      long holes = Math.max(file.size(), offset + length) - file.allocatedBytes();
      if (!hold.inode().room().tryMakeRoom(Math.min(length, holes))) {
        throw e;
      }
      locks.write(change);
    }
  }

  @Override
  public long seek(long offset, boolean hole) {
    hold.inode().requireUsable();
    long blockings = losses.blockings();
    requireWhole(); // cp(1) does not read what it takes for a hole
    long size = hold.inode().sizeWithoutHoles();
    if (offset >= 0 && offset < size) {
      return hole ? size : offset; // grep asks this of each file that is larger than its buffer
    }
    Region region = offset < 0 ? null : regionIfWritten();
    if (region == null) {
      throw new FsException(Errno.ENXIO, "seek to " + offset + " beyond the end");
    }
    try {
      return region.seek(offset, hole);
    } catch (FsException e) {
      throw explained(e);
    } finally {
      losses.requireUnblockedSince(blockings);
    }
  }

  @Override
  public void closeAfter(RuntimeException failure) {
    close(() -> hold.closeAfter(failure));
  }

  @Override
  public void close() {
    close(hold::close);
  }

  private void close(Runnable endHold) {
    small.close();
    if (lossReports != null) {
      lossReports.close();
    }
    if (writer != null) {
      exporters.closed(hold.inode().id(), writer);
    }
    try {
      locks.close();
    } finally {
      endHold.run();
    }
  }

  private @Nullable Region regionIfWritten() {
    try {
      return hold.inode().regionIfWritten();
    } catch (FsException e) {
      throw explained(e);
    }
  }

  private FsException explained(FsException e) {
    return hold.inode().explained(e, exporters::isEnded);
  }

  private void requireReadable() {
    locks.requireKept();
    if (!flags.read()) {
      throw new FsException(Errno.EBADF, "not open for reading");
    }
  }

  private void requireWritable() {
    locks.requireKept();
    if (!flags.write()) {
      throw new FsException(Errno.EBADF, "not open for writing");
    }
  }
}
