package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.Batch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The operations of a batch before they are dealt out to lanes, and how far that has got. An
 * operation and the parts that follow it are a <i>group</i>, which needs no order within.
 */
final class LanedBatch implements Batch {
  enum Kind {
    READ,
    READ_PART,
    WRITE,
    WRITE_PART,
    SWAP,
    ADD;

    /** Whether it needs no order with an operation of that kind before it. */
    boolean joins(Kind before) {
      return switch (this) {
        case READ_PART -> before == READ || before == READ_PART;
        case WRITE_PART -> before == WRITE || before == WRITE_PART;
        default -> false;
      };
    }
  }

  static final class Operation {
    Kind kind = Kind.READ;
    long localAddress;
    int localKey;
    long remoteAddress;
    int remoteKey;
    int length;
    long expected;
    long value;
  }

  /** The lanes that the batch has taken, in the order of their numbers. */
  final List<Lane> lanes = new ArrayList<>();

  long loadPerLane;

  /** Whether those lanes were idle, so that the times of the steps tell of the links. */
  boolean isAlone;

  /** How many of them the current step uses. */
  int used;

  /** How many of them have been started. */
  int started;

  /** How many of them have been awaited. */
  int awaited;

  /** The first operation after the current step. */
  int next;

  long stepBytes;
  long stepStartNanos;
  boolean hasBegun;
  long endNanos;

  private final Operation[] operations = new Operation[MAX_OPERATIONS];
  private final @Nullable Batch[] byLane;
  private final boolean hasAtomics;
  private int size;
  private long bytes;

  LanedBatch(int laneCount, boolean hasAtomics) {
    this.byLane = new Batch[laneCount];
    this.hasAtomics = hasAtomics;
    Arrays.setAll(operations, i -> new Operation());
  }

  /** The batch for a lane's device. Lanes of the same number use the same device for all peers. */
  Batch on(Lane lane) {
    Batch batch = byLane[lane.number];
    if (batch == null) {
      batch = lane.connection.newBatch();
      byLane[lane.number] = batch;
    }
    return batch;
  }

  Operation operation(int index) {
    return operations[index];
  }

  /** Of all operations. */
  long bytes() {
    return bytes;
  }

  /** Of the operations from the first index to the one before the second. */
  long bytes(int from, int to) {
    long sum = 0;
    for (int i = from; i < to; i++) {
      sum += operations[i].length;
    }
    return sum;
  }

  /** The first operation after the group that begins with this one. */
  int groupEnd(int start) {
    int end = start + 1;
    while (end < size && operations[end].kind.joins(operations[end - 1].kind)) {
      end++;
    }
    return end;
  }

  @Override
  public void clear() {
    size = 0;
    bytes = 0;
  }

  @Override
  public int size() {
    return size;
  }

  @Override
  public void read(long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    add(Kind.READ, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void readPart(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    add(Kind.READ_PART, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void write(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    add(Kind.WRITE, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void writePart(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    add(Kind.WRITE_PART, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void compareAndSwap(
      long localAddress,
      int localKey,
      long remoteAddress,
      int remoteKey,
      long expected,
      long value) {
    add(Kind.SWAP, localAddress, localKey, remoteAddress, remoteKey, Long.BYTES);
    operations[size - 1].expected = expected;
    operations[size - 1].value = value;
  }

  @Override
  public void fetchAndAdd(
      long localAddress, int localKey, long remoteAddress, int remoteKey, long delta) {
    add(Kind.ADD, localAddress, localKey, remoteAddress, remoteKey, Long.BYTES);
    operations[size - 1].value = delta;
  }

  private void add(
      Kind kind, long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    if (size == MAX_OPERATIONS) {
      throw new IllegalStateException("a batch holds " + MAX_OPERATIONS + " operations");
    }
    if (!hasAtomics && (kind == Kind.SWAP || kind == Kind.ADD)) {
      throw new UnsupportedOperationException("this fabric has no atomic operations");
    }
    Operation operation = operations[size++];
    operation.kind = kind;
    operation.localAddress = localAddress;
    operation.localKey = localKey;
    operation.remoteAddress = remoteAddress;
    operation.remoteKey = remoteKey;
    operation.length = length;
    bytes += length;
  }
}
