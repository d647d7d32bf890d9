package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvSendWR;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.TransferException.Reason;
import org.jspecify.annotations.Nullable;

/**
 * A batch, stored in plain arrays. Its owner fills it. While it is in flight, only the thread that
 * handles its end changes it: it sets {@link #state}, and after a failure {@link #reason} and
 * {@link #detail}.
 *
 * <p>This class makes operations take effect in order, where devices do not:
 *
 * <ul>
 *   <li>On all transports, a write or atomic may overtake an earlier read or atomic. So it is
 *       fenced: the device starts it when those are complete.
 *   <li>Only the software device places writes in order. On iWARP (RFC 5040, 5.5), and on
 *       InfiniBand and RoCE with adaptive routing, the peer places packets as they arrive. But it
 *       executes a read or an atomic only after all earlier writes are placed. So a read of one
 *       byte separates two writes, and the fence makes the second one wait for that read.
 *   <li>On iWARP, a write completes before it is placed. So such a read also follows the write that
 *       ends a batch.
 * </ul>
 */
final class DisniBatch implements Batch {
  private static final int SHAPE_BITS = 2;

  /** Most work requests of a batch: a read may follow each operation. */
  static final int CAPACITY = 2 * MAX_OPERATIONS;

  /** A byte of local registered memory that receives the reads behind writes. Nobody reads it. */
  record Sink(long address, int key) {}

  /** The device has none of its requests. */
  static final int IDLE = 0;

  /** Posted or about to be posted, and not complete. */
  static final int IN_FLIGHT = 1;

  static final int DONE = 2;

  /** {@link #reason} and {@link #detail} say why. */
  static final int FAILED = 3;

  final int[] opcode = new int[CAPACITY];
  final long[] localAddress = new long[CAPACITY];
  final int[] localKey = new int[CAPACITY];
  final long[] remoteAddress = new long[CAPACITY];
  final int[] remoteKey = new int[CAPACITY];
  final int[] length = new int[CAPACITY];

  /** The value that a compare-and-swap expects, or that a fetch-and-add adds. */
  final long[] compareAdd = new long[CAPACITY];

  final long[] swap = new long[CAPACITY];

  private final boolean[] fenced = new boolean[CAPACITY];

  volatile int state = IDLE;
  Reason reason = Reason.DISCONNECTED;
  String detail = "";

  /** Waits for the end of the batch. Null: nobody does yet. */
  volatile @Nullable Thread waiter;

  /** Used only by {@link #waiter}. */
  final Deadline deadline = new Deadline();

  /** Whether an interrupt of {@link #waiter} must not end the connection. Used only by it. */
  boolean isUninterruptible;

  /** Whether there was such an interrupt. Used only by {@link #waiter}. */
  boolean wasInterrupted;

  private final boolean hasAtomics;
  private final Sink sink;
  private final boolean separatesWrites;
  private final boolean flushesWrites;
  private int operations;
  private int requests;
  private long shape;
  private boolean hasRead;
  private boolean isReadBehind;

  /**
   * @param limits of the device that carries out the batch
   * @param flushesWrites whether a read has to follow the write that ends a batch
   */
  DisniBatch(DeviceLimits limits, Sink sink, boolean flushesWrites) {
    this.hasAtomics = limits.atomics() != AtomicCapability.NONE;
    this.separatesWrites = !limits.keepsWritesInOrder();
    this.flushesWrites = flushesWrites;
    this.sink = sink;
  }

  @Override
  public void clear() {
    requireIdle();
    operations = 0;
    requests = 0;
    shape = 0;
    hasRead = false;
  }

  @Override
  public int size() {
    return operations;
  }

  /** The number of work requests: the operations, and the reads behind writes. */
  int requests() {
    return requests;
  }

  /** The send flags of a request. Only the last request is signalled. */
  int flags(int i) {
    int flags = i == requests - 1 ? IbvSendWR.IBV_SEND_SIGNALED : 0;
    return fenced[i] ? flags | IbvSendWR.IBV_SEND_FENCE : flags;
  }

  /**
   * The sequence of opcodes, packed into one number. Batches with the same shape and length can use
   * the same prepared {@link WorkChain}.
   */
  long shape() {
    return shape;
  }

  @Override
  public void read(long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    requirePositive(length);
    add(IbvSendWR.IBV_WR_RDMA_READ, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void readPart(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    read(localAddress, localKey, remoteAddress, remoteKey, length);
  }

  /**
   * Called before the batch is posted. Afterwards, it completes only when its writes are placed.
   */
  void seal() {
    isReadBehind = flushesWrites && readBehindWrite();
  }

  /** Undoes {@link #seal}, so that more operations can be added. */
  void unseal() {
    if (isReadBehind) {
      isReadBehind = false;
      requests--;
      shape >>>= SHAPE_BITS;
    }
  }

  /** Returns whether the read was needed. Memory that peers may write, they may also read. */
  private boolean readBehindWrite() {
    int last = requests - 1;
    if (last < 0 || opcode[last] != IbvSendWR.IBV_WR_RDMA_WRITE) {
      return false;
    }
    put(
        IbvSendWR.IBV_WR_RDMA_READ,
        sink.address(),
        sink.key(),
        remoteAddress[last],
        remoteKey[last],
        1);
    return true;
  }

  @Override
  public void write(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    requirePositive(length);
    requireRoom();
    var _ = separatesWrites && readBehindWrite();
    writePart(localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void writePart(
      long localAddress, int localKey, long remoteAddress, int remoteKey, int length) {
    requirePositive(length);
    add(IbvSendWR.IBV_WR_RDMA_WRITE, localAddress, localKey, remoteAddress, remoteKey, length);
  }

  @Override
  public void compareAndSwap(
      long localAddress,
      int localKey,
      long remoteAddress,
      int remoteKey,
      long expected,
      long value) {
    requireAtomics(remoteAddress);
    requireRoom();
    compareAdd[requests] = expected;
    swap[requests] = value;
    add(
        IbvSendWR.IBV_WR_ATOMIC_CMP_AND_SWP,
        localAddress,
        localKey,
        remoteAddress,
        remoteKey,
        Long.BYTES);
  }

  @Override
  public void fetchAndAdd(
      long localAddress, int localKey, long remoteAddress, int remoteKey, long delta) {
    requireAtomics(remoteAddress);
    requireRoom();
    compareAdd[requests] = delta;
    swap[requests] = 0;
    add(
        IbvSendWR.IBV_WR_ATOMIC_FETCH_AND_ADD,
        localAddress,
        localKey,
        remoteAddress,
        remoteKey,
        Long.BYTES);
  }

  private void add(int operation, long local, int lkey, long remote, int rkey, int bytes) {
    requireRoom();
    operations++;
    put(operation, local, lkey, remote, rkey, bytes);
  }

  private void put(int operation, long local, int lkey, long remote, int rkey, int bytes) {
    int i = requests++;
    opcode[i] = operation;
    localAddress[i] = local;
    localKey[i] = lkey;
    remoteAddress[i] = remote;
    remoteKey[i] = rkey;
    length[i] = bytes;
    boolean writes = operation == IbvSendWR.IBV_WR_RDMA_WRITE;
    fenced[i] = hasRead && operation != IbvSendWR.IBV_WR_RDMA_READ;
    hasRead |= !writes;
    // The opcodes of the two atomics follow that of the read.
    shape = (shape << SHAPE_BITS) | (writes ? 0 : operation - IbvSendWR.IBV_WR_RDMA_READ + 1);
  }

  private void requireRoom() {
    requireIdle();
    if (operations == MAX_OPERATIONS) {
      throw new IllegalStateException("a batch holds " + MAX_OPERATIONS + " operations");
    }
  }

  private void requireIdle() {
    if (state == IN_FLIGHT) {
      throw new IllegalStateException("the batch is in flight");
    }
  }

  private static void requirePositive(int length) {
    if (length <= 0) {
      throw new IllegalArgumentException("length " + length);
    }
  }

  private void requireAtomics(long address) {
    if (!hasAtomics) {
      throw new UnsupportedOperationException("this device has no atomic operations");
    }
    if ((address & (Long.BYTES - 1)) != 0) {
      throw new IllegalArgumentException("atomics need 8-byte alignment");
    }
  }
}
