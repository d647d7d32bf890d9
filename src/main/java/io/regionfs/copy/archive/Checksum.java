package io.regionfs.copy.archive;

import java.nio.ByteBuffer;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * CRC-32 followed by CRC-32C. They give 64 bits at the speed of memory, which no cryptographic hash
 * does with the C1 compiler. They find accidents, not forgeries. For one thread at a time.
 */
public final class Checksum {
  /** The generator polynomials, with x^0 in the highest bit and without x^32. */
  private static final int CRC32_POLYNOMIAL = 0xEDB88320;

  private static final int CRC32C_POLYNOMIAL = 0x82F63B78;

  private static final int X_TO_THE_8 = 1 << 23;

  private final CRC32 first = new CRC32();
  private final CRC32C second = new CRC32C();

  public static long of(ByteBuffer bytes) {
    Checksum sum = new Checksum();
    sum.add(bytes);
    return sum.value();
  }

  /**
   * The checksum of two adjacent ranges, from their own. That of no bytes is 0. A CRC is a
   * remainder of polynomials, so appending n bytes multiplies it by x^(8n) and adds theirs.
   */
  public static long concat(long head, long tail, long tailBytes) {
    int high = shifted((int) (head >>> Integer.SIZE), tailBytes, CRC32_POLYNOMIAL);
    int low = shifted((int) head, tailBytes, CRC32C_POLYNOMIAL);
    return (((long) high << Integer.SIZE) | Integer.toUnsignedLong(low)) ^ tail;
  }

  private static int shifted(int crc, long bytes, int polynomial) {
    int result = crc;
    int power = X_TO_THE_8;
    for (long left = bytes; left != 0 && result != 0; left >>>= 1) {
      if ((left & 1) != 0) {
        result = product(result, power, polynomial);
      }
      power = product(power, power, polynomial);
    }
    return result;
  }

  private static int product(int one, int other, int polynomial) {
    int sum = 0;
    int term = other;
    for (int bits = one; bits != 0; bits <<= 1) {
      sum ^= bits < 0 ? term : 0;
      term = (term >>> 1) ^ ((term & 1) != 0 ? polynomial : 0);
    }
    return sum;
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
