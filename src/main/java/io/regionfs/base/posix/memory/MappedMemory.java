package io.regionfs.base.posix.memory;

import io.regionfs.base.posix.RawMemory;

/**
 * Access to memory of which a page may be missing: a hole in a full tmpfs, or the part of a mapping
 * beyond the end of its file. The kernel answers such an access with SIGBUS.
 *
 * <p>The JVM then skips the rest of the copy and returns as if it had succeeded. It throws an
 * InternalError at some later time, when the thread next returns from a call into its runtime. A
 * {@code try} around the copy alone misses the error. The methods of this class make such a call at
 * once, which costs about 0.1 µs and one small object.
 */
public final class MappedMemory {
  private static final int ZERO_BYTES = 64 << 10;
  private static final long ZEROS = RawMemory.allocate(ZERO_BYTES);

  /** Receives the byte that {@link #isPresent} reads. */
  private static final long SINK = RawMemory.allocate(1);

  /** A zero that the compiler cannot know. */
  private static final int[] NONE = {0};

  static {
    RawMemory.fill(ZEROS, ZERO_BYTES, (byte) 0);
  }

  private MappedMemory() {}

  /**
   * Throws the InternalError of this thread's earlier accesses now, if there is one. The error may
   * also come before this call, so one {@code try} must contain the accesses and the call.
   */
  public static void raisePendingFault() {
    // The interpreter and both compilers leave arrays with several dimensions to the runtime.
    var _ = new byte[NONE[0]][NONE[0]];
  }

  /** Returns false if a page is missing. Any part of the bytes may have been copied then. */
  public static boolean copy(long from, long to, long bytes) {
    try {
      RawMemory.copy(from, to, bytes);
      raisePendingFault();
      return true;
    } catch (InternalError pageIsMissing) {
      return false;
    }
  }

  /** As {@link #copy}, from an array. */
  public static boolean put(long address, byte[] from) {
    try {
      RawMemory.put(address, from, 0, from.length);
      raisePendingFault();
      return true;
    } catch (InternalError pageIsMissing) {
      return false;
    }
  }

  /**
   * Fills a range with zeros. Returns false if a page is missing. {@link RawMemory#fill} would
   * crash the process then.
   */
  public static boolean clear(long address, long bytes) {
    for (long done = 0; done < bytes; done += ZERO_BYTES) {
      if (!copy(ZEROS, address + done, Math.min(ZERO_BYTES, bytes - done))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Whether the page of an address is present, or can be allocated. To be asked before an atomic
   * operation: the JVM does not guard those in the interpreter.
   */
  public static boolean isPresent(long address) {
    return copy(address, SINK, 1);
  }
}
