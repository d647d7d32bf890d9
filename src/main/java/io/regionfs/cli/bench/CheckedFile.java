package io.regionfs.cli.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.BitSet;
import java.util.Random;

/**
 * A file whose pages each carry their number, and whether they were written again. So a read shows
 * bytes that are wrong, misplaced or stale. Making and checking them is not timed. For one thread.
 */
final class CheckedFile {
  static final int PAGE = 4096;
  static final int BLOCK = 1 << 20;

  private final ByteBuffer expected = alignedBlock();
  private final ByteBuffer found = alignedBlock();
  private final BitSet rewritten = new BitSet();
  private int pages;

  CheckedFile(Random random) {
    byte[] data = new byte[BLOCK];
    random.nextBytes(data); // some filesystems compress
    expected.put(data);
  }

  private static ByteBuffer alignedBlock() {
    return ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK);
  }

  int pages() {
    return pages;
  }

  /** The range must lie within one block. Returns the nanoseconds, as does {@link #read}. */
  long write(FileChannel file, long offset, int length) throws IOException {
    int first = (int) (offset / PAGE);
    rewritten.set(first, first + length / PAGE, first < pages);
    pages = Math.max(pages, first + length / PAGE);
    ByteBuffer bytes = contents(offset, length);
    long start = System.nanoTime();
    while (bytes.hasRemaining()) {
      file.write(bytes, offset + bytes.position());
    }
    return System.nanoTime() - start;
  }

  long read(FileChannel file, long offset, int length) throws IOException {
    found.clear().limit(length);
    long start = System.nanoTime();
    while (found.hasRemaining()) {
      if (file.read(found, offset + found.position()) < 0) {
        throw new IOException("a file has become shorter");
      }
    }
    long nanos = System.nanoTime() - start;
    int wrong = found.flip().mismatch(contents(offset, length));
    if (wrong >= 0) {
      throw new IOException("byte " + (offset + wrong) + " of a file is not what was written");
    }
    return nanos;
  }

  private ByteBuffer contents(long offset, int length) {
    ByteBuffer bytes = expected.slice((int) (offset % BLOCK), length);
    for (int at = 0; at < length; at += PAGE) {
      int page = (int) ((offset + at) / PAGE);
      int stamp = rewritten.get(page) ? ~page : page;
      bytes.putInt(at, stamp).putInt(at + PAGE - Integer.BYTES, stamp);
    }
    return bytes;
  }
}
