package io.regionfs.persist;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;

/** A stored file that comes as a stream. That of a bucket fetches its own ranges in parallel. */
final class StoredStream implements Target.Stored {
  private final InputStream in;
  private final byte[] bytes = new byte[64 << 10];

  StoredStream(InputStream in) {
    this.in = in;
  }

  @Override
  public void fill(ByteBuffer into, long offset) throws IOException {
    while (into.hasRemaining()) {
      int read = in.read(bytes, 0, Math.min(bytes.length, into.remaining()));
      if (read < 0) {
        return;
      }
      into.put(bytes, 0, read);
    }
  }

  @Override
  public boolean needsOrder() {
    return true;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
