package io.regionfs.data;

import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.Memory;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A file whose bytes are on several hosts. Stripes of equal length lie at these hosts in turn, each
 * at the same offset in its host's region as in the file. So these regions are sparse.
 *
 * <p>The first region has the size of the file. It grows after the bytes are in place. The sizes of
 * the others only tell how far they have bytes: what is missing there is a hole.
 *
 * <p>What concerns several stripes is not atomic: others may see a part of it.
 */
final class StripedRegion implements Region {
  private final long stripeBytes;
  private final List<Region> parts;
  private final Region first;

  /**
   * @param parts in the order of the stripes; {@link #close} closes them
   */
  StripedRegion(long stripeBytes, List<Region> parts) {
    this.stripeBytes = stripeBytes;
    this.parts = parts;
    this.first = parts.get(0);
    parts.forEach(part -> part.writesInPiecesOf(stripeBytes));
  }

  private Region partAt(long offset) {
    return parts.get((int) (offset / stripeBytes % parts.size()));
  }

  /** Where the stripe ends that contains the offset, but not after {@code end}. */
  private long stripeEnd(long offset, long end) {
    return Math.min(end, (offset / stripeBytes + 1) * stripeBytes);
  }

  @Override
  public void read(long offset, int length, TransferBuffer staging, ReadSink sink) {
    OffsetChecks.checkOffset(offset);
    long end = offset + Math.min(length, staging.capacity());
    if (end <= stripeEnd(offset, end) && partAt(offset).equals(first)) {
      first.read(offset, length, staging, sink);
      return;
    }
    MappedBuffer buffer = MappedBuffer.of(staging);
    Map<Long, Integer> read = new ConcurrentHashMap<>();
    forStripes(
        offset,
        end,
        (part, from, bytes) ->
            read.put(from, readPart(part, from, bytes, buffer.from((int) (from - offset)))));
    long at = offset;
    while (at < end) {
      long stop = stripeEnd(at, end);
      int there = Objects.requireNonNull(read.get(at));
      if (there < stop - at && !partAt(at).equals(first)) {
        there = withHole(at, there, (int) (stop - at), buffer.from((int) (at - offset)));
      }
      at += there;
      if (at < stop) {
        break;
      }
    }
    sink.accept(buffer.address(), (int) (at - offset));
  }

  /** Returns the number of bytes that the part has. */
  private static int readPart(Region part, long offset, int length, MappedBuffer target) {
    int[] read = {0};
    part.read(
        offset,
        length,
        target,
        (address, count) -> {
          if (address != target.address()) {
            Memory.copy(address, target.address(), count);
          }
          read[0] = count;
        });
    return read[0];
  }

  /** Fills a stripe with zeros after its last byte. Returns how much of it is within the file. */
  private int withHole(long offset, int read, int length, MappedBuffer target) {
    int there = (int) Math.max(0, Math.min(length, first.stat().size() - offset));
    if (there > read) {
      Memory.fill(target.address() + read, there - read, (byte) 0);
    }
    return there;
  }

  private interface Piece {
    void use(Region part, long from, int length);
  }

  /** Does something with each stripe of a range: at all hosts at the same time if that pays. */
  private void forStripes(long offset, long end, Piece piece) {
    if (end - offset < FanOut.LEAST_BYTES || end <= stripeEnd(offset, end)) {
      forStripesOf(null, offset, end, piece);
      return;
    }
    List<Runnable> works = new ArrayList<>();
    int touched = (int) Math.min(parts.size(), (end - 1) / stripeBytes - offset / stripeBytes + 1);
    for (int i = 0; i < touched; i++) {
      Region part = partAt(offset + i * stripeBytes);
      works.add(() -> forStripesOf(part, offset, end, piece));
    }
    FanOut.run(works);
  }

  /**
   * @param only null: the stripes of all parts
   */
  private void forStripesOf(@Nullable Region only, long offset, long end, Piece piece) {
    for (long at = offset; at < end; ) {
      long stop = stripeEnd(at, end);
      Region part = partAt(at);
      if (only == null || part.equals(only)) {
        piece.use(part, at, (int) (stop - at));
      }
      at = stop;
    }
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length) {
    OffsetChecks.checkWrite(offset, length);
    if (length == 0) {
      return;
    }
    long end = offset + length;
    Region last = partAt(end - 1);
    long before = last.sizeWordSeen();
    forStripes(
        offset,
        end,
        (part, from, bytes) -> part.write(from, source, position + (int) (from - offset), bytes));
    if (!last.equals(first) && !wasWithinFile(end, last, before)) {
      first.extend(end);
    }
  }

  /**
   * Whether a write has certainly ended within the file, so that the first host need not be asked.
   * Whoever shortens the file shortens its first region, and then the others that reach further. So
   * it is enough that the last region has reached the end of the write all the time.
   *
   * @param before the size word of the last region, from before the write
   */
  private boolean wasWithinFile(long end, Region last, long before) {
    return reaches(before, end)
        && Slot.epochOf(before) == Slot.epochOf(last.sizeWordSeen())
        && reaches(first.sizeWordSeen(), end);
  }

  private static boolean reaches(long sizeWord, long end) {
    return sizeWord != RemoteRegionState.UNKNOWN
        && !Slot.isDirect(sizeWord)
        && Slot.sizeOf(sizeWord) >= end;
  }

  @Override
  public void overwrite(long offset, TransferBuffer source, int position, PageRuns runs) {
    long size = first.stat().size();
    for (int run = 0; run < runs.size(); run++) {
      long start = offset + runs.start(run);
      long end = Math.min(size, offset + runs.end(run));
      forStripes(
          start,
          end,
          (part, from, bytes) -> part.write(from, source, position + (int) (from - offset), bytes));
    }
  }

  @Override
  public long append(TransferBuffer source, int position, int length) {
    OffsetChecks.checkOffset(length);
    Turn turn = first.takeTurn();
    try {
      long end = first.stat().size();
      write(end, source, position, length);
      return end;
    } finally {
      turn.close();
    }
  }

  @Override
  public RegionStat stat() {
    return stat(parts.stream().map(Region::stat).toList());
  }

  @Override
  public RegionStat finalStat() {
    return stat(parts.stream().map(Region::finalStat).toList());
  }

  private static RegionStat stat(List<RegionStat> all) {
    Instant mtime = all.get(0).mtime();
    Instant ctime = all.get(0).ctime();
    long allocated = 0;
    for (RegionStat one : all) {
      mtime = one.mtime().isAfter(mtime) ? one.mtime() : mtime;
      ctime = one.ctime().isAfter(ctime) ? one.ctime() : ctime;
      allocated += one.allocatedBytes();
    }
    return new RegionStat(all.get(0).size(), allocated, mtime, ctime);
  }

  private void forOthers(Consumer<Region> change) {
    parts.subList(1, parts.size()).forEach(change);
  }

  @Override
  public void truncate(long size) {
    first.truncate(size);
    forOthers(
        part -> {
          if (part.stat().size() > size) {
            part.truncate(size);
          }
        });
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    OffsetChecks.checkAllocation(offset, length);
    long size = first.stat().size();
    boolean zeroes =
        mode == FallocateMode.PUNCH_HOLE
            || mode == FallocateMode.ZERO_RANGE
            || mode == FallocateMode.ZERO_RANGE_KEEP_SIZE;
    if (zeroes) {
      parts.forEach(part -> part.allocate(FallocateMode.PUNCH_HOLE, offset, length));
    }
    if (mode != FallocateMode.PUNCH_HOLE) {
      forStripes(
          offset,
          offset + length,
          (part, from, bytes) -> part.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, from, bytes));
    }
    if (mode == FallocateMode.ALLOCATE || mode == FallocateMode.ZERO_RANGE) {
      first.extend(Math.max(size, offset + length));
    }
  }

  @Override
  public void setModified(Instant mtime) {
    parts.forEach(part -> part.setModified(mtime));
  }

  @Override
  public void noEarlierThan(Instant time) {
    parts.forEach(part -> part.noEarlierThan(time));
  }

  @Override
  public long seek(long offset, boolean hole) {
    long size = first.stat().size();
    if (offset < 0 || offset >= size) {
      return first.seek(offset, hole); // says what is wrong with it
    }
    for (long at = offset; at < size; at = stripeEnd(at, size)) {
      long end = stripeEnd(at, size);
      long found = seek(partAt(at), at, hole, end);
      if (found < end) {
        return found;
      }
    }
    return hole ? size : first.seek(size, false);
  }

  /** Returns {@code end} if nothing is found before. */
  private static long seek(Region part, long offset, boolean hole, long end) {
    if (part.stat().size() <= offset) {
      return hole ? offset : end;
    }
    try {
      return part.seek(offset, hole);
    } catch (FsException e) {
      if (e.errno() != Errno.ENXIO) {
        throw e;
      }
      return hole ? offset : end;
    }
  }

  @Override
  public void close() {
    parts.forEach(Region::close);
  }
}
