package io.regionfs.memory.remote;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordChange;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.memory.homes.Pace;
import io.regionfs.memory.remote.ExposureMap.Entry;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.TransferException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Operations on the bytes of one region, which {@link RemoteMemory#execute} carries out in the
 * order in which they were added. Used by one thread at a time. {@link RemoteMemory#take} lends it.
 */
public final class MemoryBatch {
  /**
   * Scratch memory of a batch:
   *
   * <pre>
   *   0  words          one for each operation that reads, writes or changes 8 bytes
   * 112  mtime, ctime   written to the slot from here
   * </pre>
   */
  private static final int SCRATCH_BYTES = Workspace.BYTES;

  /** One operation of the device stays free, for the times. */
  public static final int MAX_OPERATIONS = SCRATCH_BYTES / Long.BYTES - 2;

  private static final int TIMES = MAX_OPERATIONS * Long.BYTES;

  private enum Kind {
    READ,
    WRITE,
    ADD,
    SWAP
  }

  private final Kind[] kinds = new Kind[MAX_OPERATIONS];
  private final long[] offsets = new long[MAX_OPERATIONS];
  private final long[] ends = new long[MAX_OPERATIONS];
  private final long[] addresses = new long[MAX_OPERATIONS];
  private final int[] keys = new int[MAX_OPERATIONS];
  private final long[] operands = new long[MAX_OPERATIONS];
  private final long[] values = new long[MAX_OPERATIONS];
  private final Batch device;

  private final Workspace work;
  private final long scratch;
  private final int scratchKey;

  private int size;
  private boolean changes;
  private boolean hasAtomics;
  private long bytesRead;
  private long bytesWritten;
  private boolean isPosted;

  /** The bytes in the device's batch. */
  private long deviceBytes;

  private @Nullable HomeConnection required;
  private @Nullable HomeConnection used;

  MemoryBatch(Workspace work) {
    this.device = work.batch();
    this.work = work;
    this.scratch = work.address();
    this.scratchKey = work.key();
  }

  /** Removes all operations, and what {@link #require} asked for. */
  public void clear() {
    size = 0;
    changes = false;
    hasAtomics = false;
    bytesRead = 0;
    bytesWritten = 0;
    required = null;
    used = null;
  }

  public boolean isFull() {
    return size == MAX_OPERATIONS;
  }

  /** Copies from the region to registered memory of this process. */
  public void read(long offset, int length, long address, int key) {
    bytesRead += length;
    add(Kind.READ, offset, length, address, key);
  }

  /** Copies from registered memory of this process to the region. */
  public void write(long offset, int length, long address, int key) {
    bytesWritten += length;
    add(Kind.WRITE, offset, length, address, key);
  }

  /** Adds to the 8 bytes at an aligned offset. Afterwards, {@link #old} has their old value. */
  public void fetchAndAdd(long offset, long delta) {
    operands[size] = delta;
    addAtomic(Kind.ADD, offset);
  }

  /**
   * Replaces the 8 bytes at an aligned offset if they have the expected value. Afterwards, {@link
   * #old} has their old value.
   */
  public void compareAndSwap(long offset, long expected, long value) {
    operands[size] = expected;
    values[size] = value;
    addAtomic(Kind.SWAP, offset);
  }

  /** Reads 8 bytes. Afterwards, {@link #old} has them. */
  public void readWord(long offset) {
    addWord(Kind.READ, offset);
  }

  public void writeWord(long offset, long value) {
    old(size, value);
    addWord(Kind.WRITE, offset);
  }

  private void addAtomic(Kind kind, long offset) {
    hasAtomics = true;
    addWord(kind, offset);
  }

  private void addWord(Kind kind, long offset) {
    add(kind, offset, Long.BYTES, scratch + (long) size * Long.BYTES, scratchKey);
  }

  private void add(Kind kind, long offset, int length, long address, int key) {
    changes |= kind != Kind.READ;
    kinds[size] = kind;
    offsets[size] = offset;
    ends[size] = offset + length;
    addresses[size] = address;
    keys[size] = key;
    size++;
  }

  /** The 8 bytes that an operation read, or that an atomic operation replaced. */
  public long old(int operation) {
    return RawMemory.getLong(scratch + (long) operation * Long.BYTES);
  }

  /**
   * Lets this batch take effect only if it uses the same connection as an earlier one, as {@link
   * #connection} of that batch returned it. Otherwise nothing is done, and ECONNRESET is thrown.
   */
  public void require(@Nullable Object connection) {
    required = (HomeConnection) connection;
  }

  /** The connection that carried out the batch. */
  public @Nullable Object connection() {
    return used;
  }

  int size() {
    return size;
  }

  boolean changes() {
    return changes;
  }

  boolean hasAtomics() {
    return hasAtomics;
  }

  boolean isAtomic(int operation) {
    return kinds[operation] == Kind.ADD || kinds[operation] == Kind.SWAP;
  }

  boolean changes(int operation) {
    return kinds[operation] != Kind.READ;
  }

  long offset(int operation) {
    return offsets[operation];
  }

  long end(int operation) {
    return ends[operation];
  }

  long address(int operation) {
    return addresses[operation];
  }

  int key(int operation) {
    return keys[operation];
  }

  int length(int operation) {
    return (int) (ends[operation] - offsets[operation]);
  }

  /** An atomic operation as a call. */
  WordCall change(int operation) {
    return WordCall.change(
        offsets[operation],
        kinds[operation] == Kind.ADD
            ? WordChange.add(operands[operation])
            : WordChange.compareAndSwap(operands[operation], values[operation]));
  }

  void old(int operation, long value) {
    RawMemory.putLong(scratch + (long) operation * Long.BYTES, value);
  }

  long bytesRead() {
    return bytesRead;
  }

  long bytesWritten() {
    return bytesWritten;
  }

  boolean mayUse(HomeConnection connection) {
    return required == null || required.equals(connection);
  }

  /** Whether the device may have begun with any operation since {@link #begin}. */
  boolean isPosted() {
    return isPosted;
  }

  void begin(HomeConnection connection) {
    used = connection;
    isPosted = false;
    clearDevice();
  }

  private void clearDevice() {
    device.clear();
    deviceBytes = 0;
  }

  /** Whether the map has everything that an operation needs. */
  boolean isCoveredBy(ExposureMap map, int operation) {
    return map.covers(offsets[operation], ends[operation], changes(operation));
  }

  boolean isCoveredBy(ExposureMap map) {
    for (int i = 0; i < size; i++) {
      if (!isCoveredBy(map, i)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Hands an operation to the device. It may consist of several parts. If the device's batch is
   * full, this method carries it out first.
   */
  void post(ExposureMap map, int operation, Pace pace, Duration deadline) throws TransferException {
    if (overwritesEarlierRead(operation)) {
      execute(pace, deadline);
      clearDevice();
    }
    long end = ends[operation];
    long position = offsets[operation];
    while (position < end) {
      Entry entry = map.at(position);
      long stop = pace.pieceEnd(position, Math.min(end, entry.end()));
      if (device.size() >= Batch.MAX_OPERATIONS - 1 || pace.exceeds(deviceBytes, stop - position)) {
        execute(pace, deadline);
        clearDevice();
      }
      deviceBytes += stop - position;
      long local = addresses[operation] + (position - offsets[operation]);
      int length = (int) (stop - position);
      if (kinds[operation] == Kind.WRITE && position > offsets[operation]) {
        device.writePart(local, keys[operation], entry.addressOf(position), entry.key(), length);
      } else if (kinds[operation] == Kind.READ && position > offsets[operation]) {
        device.readPart(local, keys[operation], entry.addressOf(position), entry.key(), length);
      } else {
        post(operation, local, entry.addressOf(position), entry.key(), length);
      }
      position = stop;
    }
  }

  /** A device may place what the reads of one batch fetch in any order. */
  private boolean overwritesEarlierRead(int operation) {
    for (int i = 0; i < operation && kinds[operation] == Kind.READ; i++) {
      if (kinds[i] == Kind.READ
          && addresses[i] < addresses[operation] + length(operation)
          && addresses[operation] < addresses[i] + length(i)) {
        return true;
      }
    }
    return false;
  }

  private void post(int operation, long local, long remote, int key, int length) {
    switch (kinds[operation]) {
      case READ -> device.read(local, keys[operation], remote, key, length);
      case WRITE -> device.write(local, keys[operation], remote, key, length);
      case ADD -> device.fetchAndAdd(local, keys[operation], remote, key, operands[operation]);
      case SWAP ->
          device.compareAndSwap(
              local, keys[operation], remote, key, operands[operation], values[operation]);
    }
  }

  /** Hands the device a mark for each change. It covers the operations that were posted. */
  void postMarks(CardTableLayout cards, Pace pace, Duration deadline) throws TransferException {
    boolean followsMark = false;
    for (int i = 0; i < size; i++) {
      if (changes(i) && length(i) > 0) {
        if (device.size() >= Batch.MAX_OPERATIONS - 1) {
          execute(pace, deadline);
          clearDevice();
        }
        work.mark(cards, offsets[i], ends[i], followsMark);
        followsMark = true;
      }
    }
  }

  /** Adds a write of mtime and ctime to the device's batch. */
  void postTimes(RemoteRegionState region, long nanos) {
    RawMemory.putLong(scratch + TIMES, nanos);
    RawMemory.putLong(scratch + TIMES + Long.BYTES, nanos);
    device.write(
        scratch + TIMES,
        scratchKey,
        region.slotAddress() + SlotLayout.MTIME,
        region.slotKey(),
        2 * Long.BYTES);
  }

  /** Executes what was posted, over the connection of {@link #begin}. */
  void execute(Pace pace, Duration deadline) throws TransferException {
    if (device.size() > 0) {
      boolean wasPosted = isPosted;
      isPosted = true;
      HomeConnection link = Objects.requireNonNull(used);
      link.beginTransferUninterruptibly(deviceBytes);
      long start = pace.start();
      try {
        link.connection().executeUninterruptibly(device, deadline);
        pace.onDone(start, deviceBytes);
      } catch (TransferException e) {
        pace.onFailure(e);
        isPosted = wasPosted || e.mayHaveBegun();
        throw e;
      } finally {
        link.endTransfer(deviceBytes);
      }
    }
  }
}
