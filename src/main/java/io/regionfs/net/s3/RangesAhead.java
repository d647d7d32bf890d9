package io.regionfs.net.s3;

import static io.regionfs.base.threads.FlightWindow.REQUEST_BYTES;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.SpareMemory;
import io.regionfs.base.threads.FlightWindow;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The buffers into which all streams of one client read ahead. Safe for use by many threads. */
final class RangesAhead {
  /** Java limits direct buffers to the size of the heap. These take at most this fraction. */
  private static final int HEAP_FRACTION = 4;

  private final FlightWindow window;
  private final LongSupplier spareBytes;

  @GuardedBy("this")
  private final Deque<ByteBuffer> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private long lentBytes;

  record Loan(ByteBuffer buffer, FlightWindow.Flight flight) {}

  /**
   * @param spareBytes the memory that nobody else wants now
   */
  RangesAhead(FlightWindow window, LongSupplier spareBytes) {
    this.window = window;
    this.spareBytes = spareBytes;
  }

  static RangesAhead ofProcess() {
    return new RangesAhead(
        FlightWindow.ofHost(Runtime.getRuntime().availableProcessors(), System::nanoTime),
        RangesAhead::spareBytesOfProcess);
  }

  static long spareBytesOfProcess() {
    try {
      return SpareMemory.ofProcess(Path.of("/")).bytes();
    } catch (IOException unknown) {
      return 0; // streams also work without these buffers
    }
  }

  /** Returns null if the window or the memory has no room. */
  synchronized @Nullable Loan lend(int bytes) {
    if (!window.hasRoom(REQUEST_BYTES) || (idle.isEmpty() && !mayGrow())) {
      return null;
    }
    ByteBuffer buffer = idle.isEmpty() ? ByteBuffer.allocateDirect(REQUEST_BYTES) : idle.pop();
    lentBytes += REQUEST_BYTES;
    return new Loan(buffer.clear().limit(bytes), window.begin(REQUEST_BYTES));
  }

  @GuardedBy("this")
  private boolean mayGrow() {
    return isWithinHeapShare(lentBytes + REQUEST_BYTES) && spareBytes.getAsLong() >= REQUEST_BYTES;
  }

  static boolean isWithinHeapShare(long bytes) {
    return bytes <= Runtime.getRuntime().maxMemory() / HEAP_FRACTION;
  }

  /** Bytes count when they are used, so that the window of a slow consumer stays small. */
  synchronized void onUsed(Loan loan) {
    window.onArrived(loan.buffer.limit());
    idle.push(loan.buffer);
    onAbandoned(loan);
  }

  /** The buffer may still be written, so it is left to the collector. */
  synchronized void onAbandoned(Loan loan) {
    loan.flight.end();
    lentBytes -= REQUEST_BYTES;
    // The process of a load may stay beside the job.
    if (lentBytes == 0 || spareBytes.getAsLong() < 0) {
      idle.forEach(RawMemory::free);
      idle.clear();
    }
  }
}
