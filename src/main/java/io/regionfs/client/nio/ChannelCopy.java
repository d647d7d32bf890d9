package io.regionfs.client.nio;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;

/** Copies bytes between a file and any other channel. */
final class ChannelCopy {
  private static final int BUFFER_BYTES = 64 << 10;

  private ChannelCopy() {}

  private static ByteBuffer buffer(long count) {
    return ByteBuffer.allocate((int) Math.min(BUFFER_BYTES, count));
  }

  /** Ends early if the target takes no more, as a non-blocking channel may. */
  static long send(ClusterFileChannel file, long from, long count, WritableByteChannel target)
      throws IOException {
    ByteBuffer buffer = buffer(count);
    long total = 0;
    while (total < count) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), count - total));
      if (file.read(buffer, from + total) <= 0) {
        break;
      }
      buffer.flip();
      int written = target.write(buffer);
      total += written;
      if (buffer.hasRemaining()) {
        break;
      }
    }
    return total;
  }

  /** Ends early if the source has no more bytes, now or at all. */
  static long receive(ReadableByteChannel source, ClusterFileChannel file, long to, long count)
      throws IOException {
    ByteBuffer buffer = buffer(count);
    long total = 0;
    while (total < count) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), count - total));
      if (source.read(buffer) <= 0) {
        break;
      }
      buffer.flip();
      total += file.write(buffer, to + total);
    }
    return total;
  }
}
