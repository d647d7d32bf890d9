package io.regionfs.bucket;

import io.regionfs.bucket.BucketException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

/** One version of an object, of which several ranges are read ahead. For one thread. */
final class ObjectStream extends InputStream {
  /** The first answer tells the size, and most objects end within it. */
  private static final int FIRST_BYTES = 256 << 10;

  private static final int RANGE_BYTES = 2 << 20;
  private static final int RANGES_AHEAD = 8;

  private final Bucket bucket;
  private final ExecutorService threads;
  private final StoredObject version;
  private final Queue<Future<ByteBuffer>> ahead = new ArrayDeque<>();
  private ByteBuffer current = ByteBuffer.allocate(FIRST_BYTES);
  private long requested;

  ObjectStream(Bucket bucket, String key, ExecutorService threads) throws IOException {
    this.bucket = bucket;
    this.threads = threads;
    this.version = readFirst(bucket, key, current);
    this.requested = current.flip().limit();
    while (requested < version.size() && ahead.size() < RANGES_AHEAD) {
      requestNext(ByteBuffer.allocate(RANGE_BYTES));
    }
  }

  private static StoredObject readFirst(Bucket bucket, String key, ByteBuffer into)
      throws IOException {
    try {
      return bucket.read(key, null, 0, into);
    } catch (BucketException e) {
      if (e.kind() != Kind.CHANGED || into.position() > 0) {
        throw e;
      }
      // An empty object has no range.
      return bucket.find(key).filter(found -> found.size() == 0).orElseThrow(() -> e);
    }
  }

  private void requestNext(ByteBuffer into) {
    long offset = requested;
    requested += into.remaining();
    ahead.add(
        threads.submit(
            () -> {
              var unused = bucket.read(version.key(), version.etag(), offset, into);
              return into.flip();
            }));
  }

  /** Returns false at the end. */
  private boolean fill() throws IOException {
    if (!current.hasRemaining() && !ahead.isEmpty()) {
      ByteBuffer used = current;
      current = Requests.resultOf(ahead.element());
      var unused = ahead.remove();
      if (requested < version.size()) {
        requestNext(
            used.capacity() == RANGE_BYTES ? used.clear() : ByteBuffer.allocate(RANGE_BYTES));
      }
    }
    return current.hasRemaining();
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
    ahead.forEach(range -> range.cancel(true));
  }
}
