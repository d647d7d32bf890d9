package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.ExtendingWrite;
import io.regionfs.memory.PageRuns;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.memory.words.BarrierGuard;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.memory.words.WordWatches;
import io.regionfs.proto.EarlierAppends;
import io.regionfs.proto.MirrorWord;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Everything that changes a region at its home. If other hosts have copies of the region, {@link
 * ChangeOrder} changes these too.
 */
public final class RegionChanges {
  private final LentRegion region;

  private final KnownAppends appends;

  /** Whether this is a copy of a region of another home. */
  private final boolean isCopy;

  /** Null: no other host has a copy. */
  private volatile @Nullable ChangeOrder order;

  RegionChanges(LentRegion region, KnownAppends appends, boolean isCopy) {
    this.region = region;
    this.appends = appends;
    this.isCopy = isCopy;
  }

  public @Nullable ChangeOrder order() {
    return order;
  }

  public void order(@Nullable ChangeOrder now) {
    order = now;
  }

  boolean areCopiesWanted() {
    return order != null || region.slot().wantsCopies();
  }

  /**
   * To be called before a program reads here.
   *
   * @throws FsException EAGAIN if another host may be the region's home by now
   */
  public void requireHome() {
    ChangeOrder at = order;
    if (at != null) {
      at.requireHome();
    }
  }

  /**
   * Whether what is read now is on all copies too, and this host is still the home. To be asked
   * under the region's lock.
   */
  boolean mayBeRead() {
    ChangeOrder at = order;
    return at == null || (at.isHome() && !at.isAheadOfBackups());
  }

  /** As {@link ChangeOrder#admitReader}. */
  void admitReader(NodeId reader) {
    ChangeOrder at = order;
    if (at != null) {
      at.admitReader(reader);
    }
  }

  /**
   * The region was exposed to a host, which does not know it yet. Ends an exclusive write lease of
   * another one.
   */
  public void exposedTo(NodeId host) {
    region.readers().add(host);
    admitReader(host);
  }

  public void write(long offset, long length, MemoryBytes.Source source) {
    ChangeOrder at = order;
    if (at == null) {
      region.write(offset, length, source);
    } else {
      at.write(offset, length, source);
    }
  }

  /**
   * The caller has the turn to append.
   *
   * @param id as in {@link io.regionfs.memory.Region#append(io.regionfs.memory.TransferBuffer, int,
   *     int, long)}
   */
  public long append(long length, MemoryBytes.Source source, long id) {
    ChangeOrder at = order;
    if (at != null) {
      return at.append(length, source, id);
    }
    return isCopy ? appendOnce(length, source, id) : appendHere(length, source, id);
  }

  private long appendHere(long length, MemoryBytes.Source source, long id) {
    Long done = appends.find(id);
    return done != null ? done : region.append(length, source);
  }

  /** When this copy replaces the home, either the append is known, or nothing was appended. */
  private long appendOnce(long length, MemoryBytes.Source source, long id) {
    appends.changing().lock();
    try {
      long offset = appendHere(length, source, id);
      appends.add(id, offset);
      return offset;
    } finally {
      appends.changing().unlock();
    }
  }

  /** As {@link ChangeOrder#catchUpBackups}. EAGAIN while the backups are not known. */
  void catchUpBackups() {
    boolean undecided =
        region.role().is(ReplicaRole.UNDECIDED); // first: it ends after the order is set
    ChangeOrder at = order;
    if (at != null) {
      at.catchUpBackups();
    } else if (undecided) {
      throw new FsException(Errno.EAGAIN, "this host is becoming the home of the region");
    }
  }

  public KnownAppends appends() {
    return appends;
  }

  public void overwrite(long offset, ChangedBytes changed, long address) {
    ChangeOrder at = order;
    if (at == null) {
      region.overwrites().overwrite(offset, changed, address);
    } else {
      at.overwrite(offset, changed, address);
    }
  }

  public void truncate(long size) {
    ChangeOrder at = order;
    if (at == null) {
      region.shape().truncate(size);
    } else {
      at.truncate(size);
    }
  }

  /** Makes the size at least {@code size}. */
  public void extend(long size) {
    ChangeOrder at = order;
    if (at == null) {
      region.shape().extend(size);
    } else {
      at.extend(size);
    }
  }

  /** Whether appends have to go through this host, because of backups that it has or had. */
  public boolean areOrdered() {
    return order != null || !appends.isEmpty();
  }

  /**
   * As {@link io.regionfs.memory.Region#extend(ExtendingWrite, io.regionfs.memory.TransferBuffer,
   * int)}. The caller has the turn to append.
   *
   * @param address of the byte at the extension's offset
   */
  public long extend(ExtendingWrite extendingWrite, long address) {
    ChangeOrder at = order;
    return at == null ? extendHere(extendingWrite, address) : at.extend(extendingWrite, address);
  }

  /**
   * The same without the backups. A backup that takes over has all of it and its id, or nothing.
   */
  public long extendHere(ExtendingWrite extendingWrite, long address) {
    appends.changing().lock();
    try {
      Long done = appends.find(extendingWrite.id());
      if (done != null) {
        return done;
      }
      if (region.slot().isDirect()) {
        throw new FsException(Errno.EAGAIN, "the region is about to move");
      }
      PageRuns runs = extendingWrite.runs();
      int epoch;
      do {
        epoch = region.slot().epoch();
        for (int run = 0; run < runs.size(); run++) {
          int start = runs.start(run);
          region.fill(
              extendingWrite.offset() + start,
              runs.end(run) - start,
              new MemorySource(address + start));
        }
      } while (!region.lentSlot().commit(epoch, extendingWrite.end()));
      if (isCopy || order != null) {
        appends.add(extendingWrite.id(), extendingWrite.offset());
      }
      return extendingWrite.offset();
    } finally {
      appends.changing().unlock();
    }
  }

  public void allocate(FallocateMode mode, long offset, long length) {
    ChangeOrder at = order;
    if (at == null) {
      region.shape().allocate(mode, offset, length);
    } else {
      at.allocate(mode, offset, length);
    }
  }

  public void setModified(Instant mtime) {
    ChangeOrder at = order;
    if (at == null) {
      region.lentSlot().setModified(mtime);
    } else {
      at.setModified(mtime);
    }
  }

  /** Gives all replicas another buffer lease. Returns whether they have {@code next} now. */
  boolean replaceBufferLease(long expected, long next) {
    ChangeOrder at = order;
    return at == null
        ? region.replaceBufferLease(expected, next)
        : at.replaceBufferLease(expected, next);
  }

  void reserveAhead(List<Range> ranges) {
    ChangeOrder at = order;
    if (at == null) {
      region.reserveAhead(ranges);
    } else {
      at.reserveAhead(ranges);
    }
  }

  /** As {@link ChangeOrder#isOnBackups}. */
  boolean isOnBackups(long offset) {
    ChangeOrder at = order;
    return at == null || at.isOnBackups(offset);
  }

  /** To be called before a program gets a word. No fail-over takes that value back. */
  void requireOnBackups(long offset) {
    ChangeOrder at = order;
    if (at != null && !at.isOnBackups(offset)) {
      at.passOnWord(offset);
    }
  }

  /**
   * Makes a primary's change of a word in its backup. When the backup changes hands, it has the
   * word and the id, or neither.
   *
   * @param number by which the primary knows this backup
   */
  public void mirrorWord(long number, MirrorWord changed) {
    WordCall call = WordMessages.call(changed);
    byte[] word =
        ByteBuffer.allocate(Long.BYTES)
            .order(ByteOrder.nativeOrder())
            .putLong(changed.getWord())
            .array();
    asBackup(
        number,
        () -> {
          region.write(
              call.offset(),
              Long.BYTES,
              (done, target, length) -> RawMemory.put(target, word, (int) done, (int) length));
          appends.words().add(call.id(), changed.getOld());
          region.context().rounds().onChanged(region.inode(), call, changed.getOld());
        });
  }

  /** As {@link KnownAppends#replaceBy}. */
  public void takeWordChanges(long number, EarlierAppends primarys) {
    asBackup(number, () -> appends.words().replaceBy(primarys));
  }

  private void asBackup(long number, Runnable change) {
    appends.changing().lock();
    try {
      if (number != region.slot().copyNumber() || region.lentSlot().hasEnded()) {
        throw new FsException(Errno.EIO, "the replica has just changed hands");
      }
      change.run();
    } finally {
      appends.changing().unlock();
    }
  }

  /** Returns the old word, and wakes those who wait for the new one. */
  long changeWord(WordCall call, LentWords.Journal journal) {
    BarrierGuard barriers = region.words().barriers();
    return barriers.letsPass(call)
        ? changeWordNow(call, journal)
        : barriers.change(call, this::useForBarrier, () -> changeWordNow(call, journal));
  }

  private long useForBarrier(WordCall call) {
    return call.change() == null
        ? region.words().load(call)
        : changeWordNow(call, LentWords.Journal.NONE);
  }

  private long changeWordNow(WordCall call, LentWords.Journal journal) {
    WordWatches watches = region.context().watches();
    long mark = watches.mark();
    ChangeOrder at = order;
    long old = at == null ? region.words().change(call, journal) : at.changeWord(call, journal);
    watches.onChanged(region.inode(), call.offset(), call.resultOf(old).current(), mark);
    return old;
  }
}
