package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.RangeWrite;
import io.regionfs.memory.Region;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.FurtherStripes;
import io.regionfs.proto.Grow;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Truncate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Writes to a region whose home is another host. If the whole range is exposed for writing, one
 * batch does all of it, in this order:
 *
 * <ol>
 *   <li>write the data
 *   <li>write the times
 *   <li>swap the size, if the file grows
 *   <li>read the slot
 * </ol>
 *
 * <p>If the epoch in the slot is not the one that the write began with, a shrink may have removed
 * the data, and it is written again.
 *
 * <p>If this host's device or the home's has no atomics, this host must not swap the size. It calls
 * the home to do that after the batch. The read at the end of the batch makes sure that the data is
 * in place by then, because on iWARP a write completes earlier.
 *
 * <p>In a direct region, this host writes one-sided only within the size. If a write would move the
 * end, the home carries it out ({@link ForwardedWriter}). The home also carries out all writes to a
 * region of which other hosts have copies, and small ones that begin beyond the end or in a hole.
 */
final class RemoteWriter {
  /**
   * How far mtime may be behind the time of a write. Updating it with every write would cost an
   * operation each.
   */
  private static final long MTIME_GRAIN_NANOS = 1_000_000;

  /**
   * A write that ends so long after the last times has to set them. Hosts with mappings look once
   * more 10 ms after they have seen new times, and would miss it.
   */
  private static final long LATE_NANOS = 5_000_000;

  /**
   * While a file grows by sequential writes, this host asks for memory ahead of them: as much as
   * they have written so far, up to this many bytes.
   */
  private static final long MOST_AHEAD = 64L << 20;

  static final long DONE = SlotLayout.UNKNOWN;

  /**
   * Where the last write ended. {@link #sequentialBytes} bytes were written up to there without a
   * gap.
   */
  private volatile long sequentialEnd;

  private volatile long sequentialBytes;
  private volatile boolean hasAskedAhead;

  /** Memory is not asked for beyond the next multiple; 0: without limit. */
  private volatile long pieceBytes;

  /** All times that this object writes are later than this time word. */
  private final AtomicLong floor;

  /** Whether nobody else changes the region while this object writes. */
  private final boolean alone;

  private final Environment environment;

  private final long mostAhead;

  /**
   * @param asksAhead false if the caller reserves all memory itself
   */
  RemoteWriter(Environment environment, boolean asksAhead) {
    this.mostAhead = asksAhead ? MOST_AHEAD : 0;
    this.environment = environment;
    floor = new AtomicLong(Long.MIN_VALUE);
    alone = false;
  }

  /**
   * For writes to the same region, or to a copy of it, under a lease. {@link #noEarlierThan}
   * concerns both objects.
   */
  RemoteWriter(RemoteWriter other) {
    environment = other.environment;
    mostAhead = other.mostAhead;
    floor = other.floor;
    alone = true;
    pieceBytes = other.pieceBytes;
  }

  void noEarlierThan(Instant time) {
    floor.accumulateAndGet(SlotLayout.nanos(time), Math::max);
  }

  void piecesOf(long bytes) {
    pieceBytes = bytes;
  }

  long mostAhead() {
    return mostAhead;
  }

  void onAskingAhead() {
    hasAskedAhead = true;
  }

  /** Whether this host has asked for memory beyond the size since the last call of this method. */
  boolean takeAskedAhead() {
    boolean asked = hasAskedAhead;
    hasAskedAhead = false;
    return asked;
  }

  /** One attempt. */
  void write(Transfer transfer, long offset, int length, Local local)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    if (word == SlotLayout.UNKNOWN) {
      word = transfer.refresh();
    }
    while (word != DONE) {
      word = write(transfer, word, offset, length, local);
    }
    noteSequence(offset, length);
  }

  /**
   * As {@link Region#writeAll}, in as few batches as possible. One attempt.
   *
   * @return false if they have to be made one by one
   */
  boolean tryWriteAll(Transfer transfer, List<RangeWrite> writes)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    if (word == SlotLayout.UNKNOWN) {
      word = transfer.refresh();
    }
    long end = SlotLayout.sizeOf(word);
    int bytes = 0;
    List<ExposureMap> maps = new ArrayList<>(writes.size());
    for (RangeWrite write : writes) {
      ExposureMap map =
          write.offset() > end || transfer.region().isWrittenByHome() || transfer.hasLoan()
              ? null
              : writable(transfer, write.offset(), write.end(), write.end());
      if (map == null) {
        return false;
      }
      maps.add(map);
      end = Math.max(end, write.end());
      bytes += write.length();
    }
    transfer.clear();
    for (int i = 0; i < writes.size(); i++) {
      RangeWrite write = writes.get(i);
      Local local = MappedBuffer.local(write.source(), write.position(), write.length());
      transfer.store(maps.get(i), write.offset(), write.end(), local);
    }
    return finish(transfer, word, end, bytes) == DONE;
  }

  /**
   * Makes sure that the home has memory for a write. Returns false if there would be a gap between
   * the end of the file and the write. One attempt.
   */
  boolean prepare(Transfer transfer, long offset, int length)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    if (word == SlotLayout.UNKNOWN || offset > SlotLayout.sizeOf(word)) {
      word = transfer.refresh();
    }
    return offset <= SlotLayout.sizeOf(word)
        && writable(transfer, offset, offset + length, wantedEnd(word, offset, length)) != null;
  }

  /**
   * Has a range exposed for writing, and returns false as {@link #writable} returns null.
   *
   * @param ahead whether to ask for as much memory as a write of the range would
   */
  boolean reserve(Transfer transfer, long offset, int length, boolean ahead)
      throws TransferException, RpcException, InterruptedException {
    long end = offset + length;
    long word = transfer.region().sizeWord();
    boolean exact = !ahead || word == SlotLayout.UNKNOWN;
    return writable(transfer, offset, end, exact ? end : wantedEnd(word, offset, length)) != null;
  }

  /** Returns {@link #DONE}, or the size word with which the write must be repeated. */
  private long write(Transfer transfer, long known, long offset, int length, Local local)
      throws TransferException, RpcException, InterruptedException {
    long end = offset + length;
    long word = known;
    boolean moves = SlotLayout.isDirect(word) && end > SlotLayout.sizeOf(word);
    if (moves
        || transfer.region().isWrittenByHome()
        || isInterleaved(transfer, word, offset, end)) {
      ForwardedWriter.write(transfer, offset, length, local, floor.get());
      return DONE;
    }
    ExposureMap map = writable(transfer, offset, end, wantedEnd(word, offset, length));
    if (map == null) {
      return transfer.region().isWrittenByHome() ? word : otherWord(transfer, word);
    }
    if (offset > SlotLayout.sizeOf(word)) {
      word = growTo(transfer, offset);
      if (offset > SlotLayout.sizeOf(word) || SlotLayout.isDirect(word)) {
        return word;
      }
    }
    if (alone && end <= SlotLayout.sizeOf(word)) {
      transfer.clear();
      boolean stamped = start(transfer, map, offset, end, local);
      transfer.await();
      if (!stamped && isLate(transfer.region())) {
        transfer.clear();
        stamp(transfer);
        transfer.execute(0);
      }
      return DONE;
    }
    transfer.clear();
    transfer.store(map, offset, end, local);
    return finish(transfer, word, end, length);
  }

  /**
   * Whether a write that continues no sequence needs the home anyway: to clear the gap before it,
   * or for memory. One call with the bytes then saves all other round trips.
   */
  private boolean isInterleaved(Transfer transfer, long word, long offset, long end) {
    RemoteRegionState region = transfer.region();
    long size = SlotLayout.sizeOf(word);
    return !alone
        && offset != sequentialEnd
        && end - offset <= ForwardedWriter.MOST_INLINE_BYTES
        && region.takesMasks()
        && (offset > size
            || ((end > size || region.mayHaveHoles())
                && !region.exposures().covers(offset, end, end > size)));
  }

  /**
   * Adds the steps after the data to the batch, and executes it. Returns {@link #DONE}, or the size
   * word of a new epoch.
   */
  long finish(Transfer transfer, long word, long end, int length)
      throws TransferException, RpcException, InterruptedException {
    boolean grows = end > SlotLayout.sizeOf(word);
    long time = timeToWrite(transfer.region());
    if (time != 0) {
      transfer.writeTimes(time);
    }
    boolean swaps = grows && !transfer.region().isSizeSwappedByCall();
    if (swaps) {
      transfer.swapSize(word, SlotLayout.word(SlotLayout.epochOf(word), end));
    }
    transfer.readSlot();
    transfer.execute(length);
    long seen = transfer.slotRead();
    long now = SlotLayout.nanos(environment.timeOfDay());
    boolean timesAreOff = time == 0 && needsStamp(transfer.region(), now);
    long found = seen;
    if (swaps) {
      found = grow(transfer, word, end);
    } else if (grows) {
      found = growByCall(transfer, seen, SlotLayout.epochOf(word), end);
    }
    if (SlotLayout.epochOf(found) != SlotLayout.epochOf(word)) {
      transfer.region().forget(SlotLayout.sizeOf(found), Long.MAX_VALUE);
      return found;
    }
    if (timesAreOff) {
      transfer.clear();
      transfer.writeTimes(SlotLayout.after(transfer.slot(SlotLayout.CTIME), now));
      transfer.execute(0);
    }
    return DONE;
  }

  /**
   * Begins a write within the size, for an object that writes alone. Returns false if something has
   * to be found out first. Otherwise, {@link Transfer#await} waits for its end.
   *
   * @param announced as in {@link StartedWrite#begin}
   */
  boolean start(Transfer transfer, long offset, int length, Local local, boolean announced)
      throws TransferException, InterruptedException {
    RemoteRegionState region = transfer.region();
    long end = offset + length;
    long word = region.sizeWord();
    ExposureMap map = transfer.exposures();
    if (word == SlotLayout.UNKNOWN
        || end > SlotLayout.sizeOf(word)
        || !map.covers(offset, end, true)) {
      return false;
    }
    transfer.clear();
    if (announced) {
      transfer.writeWrittenRange(SlotLayout.wantsCopiesWhile(offset, end));
    }
    var _ = start(transfer, map, offset, end, local); // no other host reads meanwhile
    return true;
  }

  /** Returns whether the batch sets the times. */
  private boolean start(Transfer transfer, ExposureMap map, long offset, long end, Local local)
      throws TransferException, InterruptedException {
    long time = timeToWrite(transfer.region());
    transfer.store(map, offset, end, local);
    if (time != 0) {
      transfer.writeTimes(time);
      transfer.region().times(time, time);
    }
    transfer.start(end - offset);
    return time != 0;
  }

  private boolean isLate(RemoteRegionState region) {
    return Math.abs(SlotLayout.nanos(environment.timeOfDay()) - region.stampedNanos()) > LATE_NANOS;
  }

  /** The time of a change that happens now; 0 if mtime is hardly older. */
  private long timeToWrite(RemoteRegionState region) {
    long now = SlotLayout.nanos(environment.timeOfDay());
    long time = SlotLayout.after(Math.max(region.ctimeNanos(), floor.get()), now);
    // If the clock is behind the last change, the difference does not tell how old mtime is.
    return time != now || needsStamp(region, now) ? time : 0;
  }

  /**
   * Repeats a first swap until the size is at least {@code end} or the epoch has changed. Returns
   * the size word found last.
   */
  private long grow(Transfer transfer, long first, long end)
      throws TransferException, InterruptedException {
    long expected = first;
    long old = transfer.oldSizeWord();
    while (old != expected
        && SlotLayout.epochOf(old) == SlotLayout.epochOf(first)
        && SlotLayout.sizeOf(old) < end) {
      expected = old;
      transfer.clear();
      transfer.swapSize(expected, SlotLayout.word(SlotLayout.epochOf(expected), end));
      transfer.execute(0);
      old = transfer.oldSizeWord();
    }
    return old;
  }

  /**
   * Has the home make the size at least {@code end}, after the data and times are in place. Makes
   * no call if the slot shows that another host has extended the file far enough, or that the epoch
   * has changed. The home checks the epoch too, so the slot need not be read again. Repeating the
   * call does no harm. Returns the size word found last.
   */
  private long growByCall(Transfer transfer, long seen, int epoch, long end)
      throws RpcException, InterruptedException {
    if (SlotLayout.epochOf(seen) != epoch || SlotLayout.sizeOf(seen) >= end) {
      return seen;
    }
    Grow.Builder grow =
        Grow.newBuilder().setEpoch(epoch).setSize(end).setRegion(transfer.region().region());
    long found = transfer.call(HomeCall.newBuilder().setGrow(grow), 0).getSizeWord();
    transfer.region().sizeWord(found);
    return found;
  }

  /**
   * Has the home extend the file to {@code offset}, before a write that begins beyond the end. Only
   * the home can tell whether the memory in between is clean. Returns the new size word.
   */
  private long growTo(Transfer transfer, long offset)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.refresh();
    if (offset <= SlotLayout.sizeOf(word)) {
      return word;
    }
    Truncate.Builder extension = Truncate.newBuilder().setSize(offset).setExtend(true);
    var _ =
        transfer.call(
            HomeCall.newBuilder().setTruncate(extension), offset - SlotLayout.sizeOf(word));
    return transfer.refresh();
  }

  /**
   * Adds a write of the current time as mtime and ctime. If the clock is behind the last known
   * change, the time is just after that change.
   */
  void stamp(Transfer transfer) {
    long now = SlotLayout.nanos(environment.timeOfDay());
    long nanos = SlotLayout.after(Math.max(transfer.region().ctimeNanos(), floor.get()), now);
    transfer.writeTimes(nanos);
  }

  /**
   * Returns the new size word, after the home exposed less than was asked for. The region has
   * become direct, or shorter.
   */
  long otherWord(Transfer transfer, long known) throws TransferException, InterruptedException {
    long word = transfer.refresh();
    if (word == known) {
      throw new TransferException(
          TransferException.Reason.DISCONNECTED, "the home exposed less than was asked for");
    }
    return word;
  }

  /**
   * Returns a map that has the whole range exposed for writing. Returns null if the home does not
   * expose the whole range, because part of it is now beyond the end of a direct region, or because
   * the home carries out all writes.
   */
  @Nullable ExposureMap writable(Transfer transfer, long offset, long end, long wanted)
      throws TransferException, RpcException, InterruptedException {
    return writable(transfer, offset, end, wanted, FurtherStripes.getDefaultInstance());
  }

  @Nullable ExposureMap writable(
      Transfer transfer, long offset, long end, long wanted, FurtherStripes further)
      throws TransferException, RpcException, InterruptedException {
    ExposureMap map = transfer.exposures();
    if (map.covers(offset, end, true)) {
      return map;
    }
    try {
      map = transfer.exposeToWrite(offset, end, wanted, further);
    } catch (FsException e) {
      boolean full = e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT;
      if (!full || wanted == end) {
        throw e;
      }
      map = transfer.expose(offset, end, end, true);
    }
    return map.covers(offset, end, true) ? map : null;
  }

  private long wantedEnd(long word, long offset, int length) {
    long end = offset + length;
    long ahead = offset == sequentialEnd ? Math.min(mostAhead, sequentialBytes) : 0;
    if (end <= SlotLayout.sizeOf(word) || ahead <= length) {
      return end;
    }
    long most = Region.MAX_SIZE - 1;
    if (pieceBytes != 0) {
      most = Math.max(end, (offset / pieceBytes + 1) * pieceBytes);
    }
    hasAskedAhead = true;
    return Math.min(offset + ahead, most);
  }

  void noteSequence(long offset, int length) {
    long before = offset == sequentialEnd ? sequentialBytes : 0;
    sequentialEnd = offset + length;
    sequentialBytes = before + length;
  }

  /** A time that the home has set does not do: only a foreign one tells it of one-sided writes. */
  private static boolean needsStamp(RemoteRegionState region, long now) {
    return isOff(region.mtimeNanos(), now) || isOff(region.stampedNanos(), now);
  }

  private static boolean isOff(long mtimeNanos, long nowNanos) {
    return Math.abs(nowNanos - mtimeNanos) > MTIME_GRAIN_NANOS;
  }
}
