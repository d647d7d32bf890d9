package io.regionfs;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.client.structures.LockClock;
import io.regionfs.client.structures.OrderedBatch;
import io.regionfs.client.structures.RecordAccess;
import io.regionfs.client.structures.RecordLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Records of equal size in a {@link Region}, which all hosts read and write as a whole. A read
 * never returns parts of two versions, and never waits for a writer. It usually takes one READ.
 *
 * <pre>{@code
 * try (RegionRecords accounts = RegionRecords.open(region, 0, 1000, 32)) {
 *   ByteBuffer account = ByteBuffer.allocate(32);
 *   long version;
 *   do {
 *     version = accounts.read(7, account.clear());
 *     account.putLong(0, account.getLong(0) + 100);
 *   } while (!accounts.replace(7, version, account.clear()));
 * }
 * }</pre>
 *
 * <p>If a program ends while it writes a record, the version before stays. Others can read it at
 * once, and write it after 15 seconds.
 *
 * <p>Safe for use by many threads.
 */
public final class RegionRecords implements AutoCloseable {
  private final Region region;
  private final long offset;
  private final long count;
  private final RecordLayout layout;
  private final LockClock clock = LockClock.system();

  @GuardedBy("this")
  private final ArrayDeque<RecordAccess> free = new ArrayDeque<>();

  @GuardedBy("this")
  private final List<OrderedBatch> all = new ArrayList<>();

  @GuardedBy("this")
  private boolean closed;

  private RegionRecords(Region region, long offset, long count, int recordBytes) {
    this.region = region;
    this.offset = offset;
    this.count = count;
    this.layout = new RecordLayout(recordBytes);
  }

  /**
   * Opens records. All hosts have to give the same numbers. A range of zeros is a range of records
   * that nobody has written.
   *
   * @param offset where they begin in the region, a multiple of 8
   * @param count how many there are; they take {@link #bytesFor} bytes
   * @param recordBytes the size of each
   * @throws RegionException OUT_OF_BOUNDS if the region is too small
   */
  @MustBeClosed
  public static RegionRecords open(Region region, long offset, long count, int recordBytes)
      throws IOException {
    if (offset < 0 || offset % Long.BYTES != 0) {
      throw new IllegalArgumentException("not a multiple of 8: " + offset);
    }
    long end = offset + bytesFor(count, recordBytes);
    long size = region.size();
    if (end > size) {
      throw new RegionException(
          RegionException.Reason.OUT_OF_BOUNDS,
          count + " records need a region of " + end + " bytes, and it has " + size);
    }
    return new RegionRecords(region, offset, count, recordBytes);
  }

  /** How many bytes of a region these records take. It is more than twice their size. */
  public static long bytesFor(long count, int recordBytes) {
    if (count < 0) {
      throw new IllegalArgumentException("negative: " + count);
    }
    return Math.multiplyExact(count, (long) new RecordLayout(recordBytes).bytes());
  }

  /**
   * Reads a record into a buffer, from its position on.
   *
   * @return the version: 1 after the first write, and more after each one; 0 if nobody has written
   *     the record, which then consists of zeros
   */
  public long read(long index, ByteBuffer into) throws IOException {
    requireRoom(into);
    long at = at(index);
    RecordAccess access = take();
    try {
      return access.read(at, into);
    } catch (FsException e) {
      throw RegionException.of(e);
    } finally {
      giveBack(access);
    }
  }

  /**
   * Writes a record, whatever its version is.
   *
   * @param from the bytes from its position on; the position moves behind them
   */
  public void write(long index, ByteBuffer from) throws IOException {
    var _ = write(index, RecordAccess.ANY, from);
  }

  /**
   * Writes a record if it still has the version that {@link #read} returned. If it has another one,
   * nothing changes.
   *
   * @param from as for {@link #write}
   * @return whether the record was written
   */
  public boolean replace(long index, long version, ByteBuffer from) throws IOException {
    if (version < 0) {
      throw new IllegalArgumentException("no version: " + version);
    }
    return write(index, version, from);
  }

  private boolean write(long index, long version, ByteBuffer from) throws IOException {
    region.requireWritable();
    requireRoom(from);
    long at = at(index);
    RecordAccess access = take();
    try {
      return access.write(at, version, from);
    } catch (FsException e) {
      throw RegionException.of(e);
    } finally {
      giveBack(access);
    }
  }

  private void requireRoom(ByteBuffer buffer) {
    if (buffer.remaining() < layout.payload()) {
      throw new IllegalArgumentException(
          "a record has " + layout.payload() + " bytes, the buffer " + buffer.remaining());
    }
  }

  private long at(long index) {
    return offset + Objects.checkIndex(index, count) * layout.bytes();
  }

  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  private synchronized RecordAccess take() throws IOException {
    if (closed) {
      throw new IllegalStateException("the records are closed");
    }
    RecordAccess access = free.pollLast();
    if (access == null) {
      OrderedBatch batch = new RemoteOrderedBatch(region, layout.bytes());
      all.add(batch);
      access = new RecordAccess(layout, batch, clock);
    }
    return access;
  }

  private synchronized void giveBack(RecordAccess access) {
    free.addLast(access);
  }

  /** Frees what this program holds. The records stay, and the region stays open. */
  @Override
  public synchronized void close() {
    closed = true;
    free.clear();
    all.forEach(OrderedBatch::close);
    all.clear();
  }
}
