package io.regionfs.client.nio;

import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Objects;

/**
 * A stream whose calls for many bytes make large reads. The JDK's make reads of 8 or 16 KiB, and
 * each read of another host's file is a round trip. Nothing is kept between calls, so no call
 * returns stale bytes.
 */
final class BulkInputStream extends FilterInputStream {
  private static final int FIRST_BYTES = 64 << 10;

  BulkInputStream(InputStream in) {
    super(in);
  }

  @Override
  public long transferTo(OutputStream out) throws IOException {
    return copy(Objects.requireNonNull(out), Long.MAX_VALUE);
  }

  /** {@link #readAllBytes} calls this too. */
  @Override
  public byte[] readNBytes(int length) throws IOException {
    if (length <= FIRST_BYTES) {
      return super.readNBytes(length);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    var _ = copy(out, length);
    return out.toByteArray();
  }

  /** The buffer doubles while reads fill it, so a small file allocates little. */
  private long copy(OutputStream out, long most) throws IOException {
    byte[] buffer = new byte[FIRST_BYTES];
    long total = 0;
    while (total < most) {
      int count = in.read(buffer, 0, (int) Math.min(buffer.length, most - total));
      if (count < 0) {
        break;
      }
      out.write(buffer, 0, count);
      total += count;
      if (count == buffer.length && count < ChannelBuffers.MOST_BYTES) {
        buffer = new byte[2 * count];
      }
    }
    return total;
  }
}
