package io.regionfs.client.structures;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Operations on a region that take effect in order. If the program ends or the connection breaks,
 * the first ones have taken effect and the others have not. Used by one thread.
 */
public interface OrderedBatch extends AutoCloseable {
  /** Memory of this program that steps read into and write from; little-endian. */
  ByteBuffer bytes();

  /** Removes all steps. */
  void clear();

  /** Has the next {@link #run} use the connection of the last one, or fail with ECONNRESET. */
  void keepConnection();

  /** Reads into {@link #bytes}. */
  void read(long offset, int position, int length);

  /** Writes from {@link #bytes}. */
  void write(long offset, int position, int length);

  void writeWord(long offset, long value);

  /** To be the first step. Afterwards, {@link #old} has what it found. */
  void compareAndSwap(long offset, long expected, long value);

  long old();

  /**
   * Carries out the steps.
   *
   * @throws FsException ECONNRESET if any number of the first steps may have taken effect
   */
  void run() throws IOException;

  @Override
  void close();
}
