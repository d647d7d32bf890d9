package io.regionfs.net.s3;

import static io.regionfs.base.threads.FlightWindow.REQUEST_BYTES;

import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * One version of an object. Its ranges are read ahead as far as {@link RangesAhead} allows. The
 * others, and the first, pass through a small buffer. For one thread.
 */
final class ObjectStream extends InputStream {
  /** Divides a range. Most objects end within it. */
  private static final int SMALL_BYTES = 256 << 10;

  private final Bucket bucket;
  private final ExecutorService threads;
  private final RangesAhead buffers;
  private final StoredObject version;
  private final ByteBuffer small = ByteBuffer.allocate(SMALL_BYTES);
  private final Queue<Range> ahead = new ArrayDeque<>();
  private RangeReader unbuffered;
  private ByteBuffer current = small;
  private RangesAhead.@Nullable Loan currentLoan;
  private long currentEnd;
  private long requested = REQUEST_BYTES;
  private boolean closed;

  private record Range(RangesAhead.Loan loan, Future<StoredObject> read) {}

  ObjectStream(Bucket bucket, String key, ExecutorService threads, RangesAhead buffers)
      throws IOException {
    this.bucket = bucket;
    this.threads = threads;
    this.buffers = buffers;
    this.unbuffered = bucket.reader(key, null, 0, requested);
    this.version = readFirst(key);
    this.currentEnd = small.flip().limit();
    requestAhead();
  }

  private StoredObject readFirst(String key) throws IOException {
    try {
      return unbuffered.read(small);
    } catch (IOException e) {
      unbuffered.close();
      if (!(e instanceof BucketException known && known.kind() == Kind.CHANGED)
          || small.position() > 0) {
        throw e;
      }
      // An empty object has no range.
      return bucket.find(key).filter(found -> found.size() == 0).orElseThrow(() -> e);
    }
  }

  private void requestAhead() {
    for (; requested < version.size(); requested += REQUEST_BYTES) {
      long offset = requested;
      RangesAhead.Loan loan = buffers.lend((int) Math.min(REQUEST_BYTES, version.size() - offset));
      if (loan == null) {
        return;
      }
      ahead.add(
          new Range(
              loan,
              threads.submit(
                  () -> bucket.read(version.key(), version.etag(), offset, loan.buffer()))));
    }
  }

  /** Returns false at the end. A failure closes the stream. */
  private boolean fill() throws IOException {
    if (closed) {
      throw new IOException(bucket.address().shown(version.key()) + " is closed");
    }
    if (!current.hasRemaining() && currentEnd < version.size()) {
      try {
        returnLoan();
        current = next().flip();
        currentEnd += current.limit();
      } catch (IOException e) {
        close();
        throw e;
      }
    }
    return current.hasRemaining();
  }

  private ByteBuffer next() throws IOException {
    if (currentEnd % REQUEST_BYTES == 0) {
      requestAhead();
      unbuffered.close();
      if (!ahead.isEmpty()) {
        var _ = BucketClient.resultOf(ahead.element().read);
        currentLoan = ahead.remove().loan;
        return currentLoan.buffer();
      }
      requested += REQUEST_BYTES;
      unbuffered = bucket.reader(version.key(), version.etag(), currentEnd, requested);
    }
    var _ = unbuffered.read(small.clear());
    return small;
  }

  private void returnLoan() {
    if (currentLoan != null) {
      buffers.onUsed(currentLoan);
      currentLoan = null;
    }
  }

  @Override
  public int read() throws IOException {
    return fill() ? current.get() & 0xff : -1;
  }

  @Override
  public int read(byte[] into, int offset, int length) throws IOException {
    if (length > 0 && !fill()) {
      return -1;
    }
    int count = Math.min(length, current.remaining());
    current.get(into, offset, count);
    return count;
  }

  @Override
  public void close() {
    closed = true;
    unbuffered.close();
    returnLoan();
    for (Range range = ahead.poll(); range != null; range = ahead.poll()) {
      range.read.cancel(true);
      buffers.onAbandoned(range.loan);
    }
  }
}
