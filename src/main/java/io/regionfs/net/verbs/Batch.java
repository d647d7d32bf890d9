package io.regionfs.net.verbs;

/**
 * A chain of one-sided work requests. {@link Connection#execute} carries them out in order. A
 * thread makes a batch once and reuses it without further allocations. Only one thread uses a batch
 * at a time.
 *
 * <p>Local addresses are addresses in this process. Remote addresses are based on the peer's {@link
 * RegisteredMemory#remoteAddress}. Lengths are in bytes.
 */
public interface Batch {
  /** Most work requests in one batch. */
  int MAX_OPERATIONS = 16;

  /** Removes all work requests. */
  void clear();

  int size();

  /**
   * Copies from the peer's memory to this host's. The targets of a batch's reads must not overlap.
   */
  void read(long localAddress, int localKey, long remoteAddress, int remoteKey, int length);

  /**
   * As {@link #read}, but it may take effect before the read that it follows. So the two may travel
   * on different lanes.
   */
  void readPart(long localAddress, int localKey, long remoteAddress, int remoteKey, int length);

  /**
   * Copies from this host's memory to the peer's. Its bytes may be placed in any order. On an RDMA
   * device, a write that directly follows another one costs a round trip, because the verbs do not
   * keep writes in order.
   */
  void write(long localAddress, int localKey, long remoteAddress, int remoteKey, int length);

  /**
   * As {@link #write}, for another part of the same data as the write before. Where parts overlap,
   * their bytes must be equal. They may take effect in any order among themselves, so they cost no
   * round trip.
   */
  void writePart(long localAddress, int localKey, long remoteAddress, int remoteKey, int length);

  /**
   * Replaces the 8 bytes at an aligned remote address if they equal {@code expected}, and stores
   * their old value at {@code localAddress}. All three values are little-endian, the byte order of
   * the hosts. {@link DeviceLimits#atomics} of the peer's device says with which other accesses
   * this is atomic.
   *
   * @throws UnsupportedOperationException if this host's device has {@link AtomicCapability#NONE}
   */
  void compareAndSwap(
      long localAddress,
      int localKey,
      long remoteAddress,
      int remoteKey,
      long expected,
      long value);

  /**
   * Adds {@code delta} to the 8 bytes at an aligned remote address, and stores their old value at
   * {@code localAddress}. Byte order and atomicity are as for {@link #compareAndSwap}.
   *
   * @throws UnsupportedOperationException if this host's device has {@link AtomicCapability#NONE}
   */
  void fetchAndAdd(long localAddress, int localKey, long remoteAddress, int remoteKey, long delta);
}
