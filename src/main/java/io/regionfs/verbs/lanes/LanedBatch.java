package io.regionfs.verbs.lanes;

import io.regionfs.verbs.Batch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The operations of a batch before they are dealt out to lanes, and how far that has got. */
final class LanedBatch implements Batch {
  enum Kind {
    READ,
    WRITE,
    WRITE_PART,
    SWAP,
    ADD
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

  /** The lanes of the current step, in the order of their numbers. */
  final List<Lane> lanes = new ArrayList<>();

  /** How many of them have been started. */
  int started;

  /** How many of them have been awaited. */
  int awaited;

  /** The first operation after the current step. */
  int next;

  boolean hasBegun;
  long endNanos;

  private final Operation[] operations = new Operation[MAX_OPERATIONS];
  private final @Nullable Batch[] byLane;
  private final boolean hasAtomics;
  private int size;
  private int longest;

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

  /** The bytes of the longest operation. */
  int longest() {
    return longest;
  }

  @Override
  public void clear() {
    size = 0;
    longest = 0;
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
    longest = Math.max(longest, length);
  }
}
