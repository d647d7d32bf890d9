package io.regionfs.net.s3;

import java.nio.ByteBuffer;

/** Takes the bytes of a GET as they arrive. The client's threads call it, so it must not wait. */
public interface ReadTarget {
  /** How many further bytes it takes. */
  int remaining();

  /** Takes all remaining bytes of the chunk, and advances the chunk's position. */
  void put(ByteBuffer chunk);

  static ReadTarget of(ByteBuffer buffer) {
    return new ReadTarget() {
      @Override
      public int remaining() {
        return buffer.remaining();
      }

      @Override
      public void put(ByteBuffer chunk) {
        buffer.put(chunk);
      }
    };
  }
}
