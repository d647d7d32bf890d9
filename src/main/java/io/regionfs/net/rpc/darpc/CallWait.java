package io.regionfs.net.rpc.darpc;

import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** How long a call waits: until its deadline, or until the caller gives up. */
record CallWait(long endNanos, BooleanSupplier abandoned) {
  /**
   * The longest wait before a thread checks for interrupts, a lost connection and a caller that has
   * given up.
   */
  static final int SLICE_MILLIS = 50;

  private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(SLICE_MILLIS);

  /** How long to wait before checking {@link #isOver} again. */
  long sliceNanos() {
    return Math.max(0, Math.min(endNanos - System.nanoTime(), SLICE_NANOS));
  }

  boolean isOver() {
    return endNanos - System.nanoTime() <= 0 || abandoned.getAsBoolean();
  }
}
