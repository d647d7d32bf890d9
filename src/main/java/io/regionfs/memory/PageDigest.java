package io.regionfs.memory;

import io.regionfs.base.posix.RawMemory;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * Makes the digests by which two hosts find out whether they have the same page. A digest is the
 * CRC-32 and the CRC-32C of the page, for which processors have instructions. Together they are a
 * CRC of 64 bits, so no change within one word goes unnoticed. For one thread.
 */
public final class PageDigest {
  /** In place of a digest. A page that has it counts as changed. */
  public static final long NONE = 0;

  /** The pages of one call lie within so many bytes. */
  public static final int WINDOW_BYTES = 8 << 20;

  /** A good capacity of the buffer for {@link #read}. */
  public static final int BUFFER_BYTES = 256 << 10;

  private final CRC32 high = new CRC32();
  private final CRC32C low = new CRC32C();
  private final byte[] page;

  public PageDigest(int pageBytes) {
    page = new byte[pageBytes];
  }

  /**
   * @param available the bytes at the address; if they are fewer than a page, zeros follow
   */
  public long of(long address, long available) {
    int length = (int) Math.max(0, Math.min(page.length, available));
    RawMemory.get(address, page, 0, length);
    Arrays.fill(page, length, page.length, (byte) 0);
    high.reset();
    high.update(page);
    low.reset();
    low.update(page);
    return (high.getValue() << Integer.SIZE) | low.getValue();
  }

  /**
   * As {@link #of} for consecutive pages, without copying them. The bytes must not change, and must
   * not be those of a mapped file: a missing page would crash the process.
   */
  public void ofBuffer(long address, int bytes, long[] digests) {
    ByteBuffer all = RawMemory.view(address, bytes);
    for (int i = 0, at = 0; i < digests.length; i++, at += page.length) {
      if (at + page.length > bytes) {
        digests[i] = of(address + at, bytes - at);
      } else {
        high.reset();
        high.update(all.limit(at + page.length).position(at));
        low.reset();
        low.update(all.position(at));
        digests[i] = (high.getValue() << Integer.SIZE) | low.getValue();
      }
    }
  }

  /** Makes the result of {@link Region#digests} by reading the pages. */
  public long[] read(Region region, long offset, BitSet pages, TransferBuffer buffer) {
    long[] digests = new long[pages.length()];
    for (int next = pages.nextSetBit(0); next >= 0; ) {
      int first = next;
      int count = Math.min(pages.nextClearBit(first) - first, buffer.capacity() / page.length);
      region.read(
          offset + (long) first * page.length,
          count * page.length,
          buffer,
          (address, length) -> {
            for (int i = 0, at = 0; i < count; i++, at += page.length) {
              digests[first + i] = of(address + at, length - at);
            }
          });
      next = pages.nextSetBit(first + count);
    }
    return digests;
  }
}
