package io.regionfs.persist;

import io.regionfs.archive.RangeChecksums;
import io.regionfs.archive.Reservation;
import io.regionfs.archive.Segment;
import io.regionfs.model.ExtentSet;
import io.regionfs.threads.ParallelRanges;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Copies one file of a generation out of the target, its ranges in parallel, and checks it. */
final class StoredFile implements Reservation.Contents {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BUFFER_BYTES));

  private final StoredBytes stored;
  private final Manifest.Entry entry;
  private final ExtentSet data = new ExtentSet();
  private final RangeChecksums checksum = new RangeChecksums();

  StoredFile(StoredBytes stored, Manifest.Entry entry) {
    this.stored = stored;
    this.entry = entry;
    for (Segment segment : entry.file().segments()) {
      data.add(segment.offset(), segment.offset() + segment.length());
    }
  }

  @Override
  public void copyTo(Reservation.Sink out) throws IOException {
    long size = entry.file().size();
    if (size > 0) {
      try (Target.Stored in = stored.openRanges(entry)) {
        boolean inOrder = in.needsOrder() || ParallelRanges.MOST_THREADS == 1;
        long rangeBytes = inOrder ? ParallelRanges.UNDIVIDED : ParallelRanges.BYTES;
        if (size > rangeBytes || data.end() < size) {
          out.extend(size); // first, because the kernel runs writes that extend a file in turn
        }
        ParallelRanges.forEach(0, size, rangeBytes, (from, to) -> copy(in, from, to, out));
      }
    }
    if (checksum.value() != entry.checksum()) {
      throw stored.damaged(entry, "has a wrong checksum");
    }
  }

  private void copy(Target.Stored in, long from, long to, Reservation.Sink out) throws IOException {
    ByteBuffer buffer = BUFFER.get();
    for (long at = from; at < to; at += BUFFER_BYTES) {
      stored.requireWanted();
      in.fill(buffer.clear().limit((int) Math.min(BUFFER_BYTES, to - at)), at);
      if (buffer.hasRemaining()) {
        throw stored.damaged(entry, "is too short");
      }
      checksum.add(buffer.flip(), at);
      writeData(buffer, at, out);
    }
  }

  private void writeData(ByteBuffer bytes, long offset, Reservation.Sink out) throws IOException {
    long end = offset + bytes.limit();
    for (long at = data.nextMember(offset); at >= 0 && at < end; ) {
      long to = Math.min(end, data.nextGap(at));
      out.write(bytes.slice((int) (at - offset), (int) (to - at)), at);
      at = data.nextMember(to);
    }
  }
}
