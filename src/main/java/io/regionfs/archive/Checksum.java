package io.regionfs.archive;

import java.nio.ByteBuffer;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * CRC-32 followed by CRC-32C. They give 64 bits at the speed of memory, which no cryptographic hash
 * does with the C1 compiler. They find accidents, not forgeries. For one thread at a time.
 */
public final class Checksum {
  private final CRC32 first = new CRC32();
  private final CRC32C second = new CRC32C();

  public static long of(ByteBuffer bytes) {
    Checksum sum = new Checksum();
    sum.add(bytes);
    return sum.value();
  }

  /** Adds the remaining bytes, and leaves the position as it is. */
  public void add(ByteBuffer bytes) {
    first.update(bytes.duplicate());
    second.update(bytes.duplicate());
  }

  public long value() {
    return (first.getValue() << Integer.SIZE) | second.getValue();
  }
}
