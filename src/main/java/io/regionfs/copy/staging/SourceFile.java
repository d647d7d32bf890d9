package io.regionfs.copy.staging;

import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.DataExtent;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A file of a directory as the source of a copy. Holes stay holes, and the ranges of a large file
 * are copied in parallel. The copy gets the size that the file had when it was opened.
 */
final class SourceFile implements ArchivedFile.Contents, AutoCloseable {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int BLOCK = 4096;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK);
  private static final long RANGE_BYTES =
      ParallelRanges.MOST_THREADS == 1 ? ParallelRanges.UNDIVIDED : ParallelRanges.BYTES;

  private final String name;
  private final SavedFile file;
  private final Meter meter;

  /** It has fewer blocks than bytes, but its filesystem tells of no hole, as NFS 3 does not. */
  private final boolean hidesHoles;

  private final AtomicLong copiedSize = new AtomicLong();
  private volatile boolean endsEarly;

  /** Counts the bytes that are read, in many threads. It ends the copy by throwing. */
  interface Meter {
    void onRead(long bytes) throws InterruptedIOException;
  }

  private SourceFile(String name, SavedFile file, Meter meter) {
    this.name = name;
    this.file = file;
    this.meter = meter;
    long size = file.described().size();
    this.hidesHoles =
        file.stat().allocatedBytes() < size
            && DataExtent.lengthOf(file.described().segments()) == size;
  }

  /**
   * The caller closes the result.
   *
   * @param name of the copy
   * @param path from the root. It differs from the name if a symlink is to be followed
   */
  static SourceFile open(
      int root, String name, String path, Meter meter, SavedFile.XattrFailures unreadable)
      throws UnreadableException {
    try {
      return new SourceFile(name, SavedFile.openPortable(root, path, unreadable), meter);
    } catch (SystemCallException e) {
      throw new UnreadableException(name, e);
    }
  }

  ArchivedFile described() {
    return file.described();
  }

  FileStat stat() {
    return file.stat();
  }

  /** Whether the copy may have bytes that the file never had at one moment. */
  boolean hasChanged() {
    return described().isFile() && (endsEarly || file.change() != null);
  }

  @Override
  public void copyTo(ArchivedFile.Sink out) throws IOException {
    long size = described().size();
    if (size > RANGE_BYTES) {
      out.extend(size); // first, because the kernel runs writes that extend a file in turn
      copiedSize.set(size);
    }
    for (DataExtent data : described().segments()) {
      long end = data.offset() + data.length();
      ParallelRanges.forEach(data.offset(), end, RANGE_BYTES, (from, to) -> copy(from, to, out));
    }
    if (copiedSize.get() < size) {
      out.extend(size);
    }
  }

  private void copy(long from, long to, ArchivedFile.Sink out) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocateDirect((int) Math.min(BUFFER_BYTES, to - from));
    try {
      for (long at = from; at < to; at += BUFFER_BYTES) {
        read(buffer.clear().limit((int) Math.min(BUFFER_BYTES, to - at)), at);
        if (hidesHoles) {
          writeUnlessZero(buffer, at, out);
        } else {
          write(buffer, at, out);
        }
      }
    } finally {
      RawMemory.free(buffer);
    }
  }

  private void read(ByteBuffer buffer, long offset) throws IOException {
    try {
      if (file.read(buffer, offset).hasRemaining()) {
        endsEarly = true;
      }
    } catch (SystemCallException e) {
      throw new UnreadableException(name, e);
    }
    meter.onRead(buffer.flip().limit());
  }

  private void writeUnlessZero(ByteBuffer bytes, long offset, ArchivedFile.Sink out)
      throws IOException {
    int start = 0;
    for (int at = 0; at < bytes.limit(); at += BLOCK) {
      int length = Math.min(BLOCK, bytes.limit() - at);
      if (bytes.slice(at, length).equals(ZEROS.slice(0, length))) {
        write(bytes.slice(start, at - start), offset + start, out);
        start = at + length;
      }
    }
    write(bytes.slice(start, bytes.limit() - start), offset + start, out);
  }

  private void write(ByteBuffer bytes, long offset, ArchivedFile.Sink out) throws IOException {
    if (bytes.hasRemaining()) {
      out.write(bytes, offset);
      copiedSize.accumulateAndGet(offset + bytes.limit(), Math::max);
    }
  }

  @Override
  public void close() {
    file.close();
  }
}
