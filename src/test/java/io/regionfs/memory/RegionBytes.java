package io.regionfs.memory;

import io.regionfs.base.posix.RawMemory;
import java.util.BitSet;
import java.util.Random;

/** Reads and writes regions as arrays, through a transfer buffer of 8 MiB. For one thread. */
@SuppressWarnings("MustBeClosedChecker")
public final class RegionBytes implements AutoCloseable {
  private final TransferBuffer buffer;

  public RegionBytes(Regions regions) {
    buffer = regions.newBuffer(8 << 20);
  }

  /** Bytes without a zero among them, so that a hole is never taken for data. */
  public static byte[] pattern(int length, long seed) {
    byte[] data = new byte[length];
    new Random(seed).nextBytes(data);
    for (int i = 0; i < length; i++) {
      if (data[i] == 0) {
        data[i] = 1;
      }
    }
    return data;
  }

  public byte[] read(Region region, long offset, int length) {
    byte[][] result = new byte[1][];
    region.read(
        offset,
        length,
        buffer,
        (address, count) -> {
          if (result[0] != null) {
            throw new AssertionError("the sink was called twice");
          }
          result[0] = new byte[count];
          RawMemory.get(address, result[0], 0, count);
        });
    if (result[0] == null) {
      throw new AssertionError("the sink was not called");
    }
    return result[0];
  }

  /** Puts the data at an odd place of the buffer: nothing promises alignment. */
  public void write(Region region, long offset, byte[] data) {
    region.write(offset, buffer, fill(data), data.length);
  }

  /**
   * Writes parts of the data as if they were changed bytes of pages.
   *
   * @param bounds where each part begins and ends
   */
  public void overwrite(Region region, long offset, byte[] data, int... bounds) {
    BitSet changed = new BitSet();
    for (int i = 0; i < bounds.length; i += 2) {
      changed.set(bounds[i], bounds[i + 1]);
    }
    region.overwrite(offset, buffer, fill(data), ChangedBytes.of(changed));
  }

  public long append(Region region, byte[] data) {
    return region.append(buffer, fill(data), data.length);
  }

  public long append(Region region, byte[] data, long id) {
    return region.append(buffer, fill(data), data.length, id);
  }

  private int fill(byte[] data) {
    int position = Math.min(13, buffer.capacity() - data.length);
    RawMemory.put(buffer.address() + position, data, 0, data.length);
    return position;
  }

  @Override
  public void close() {
    buffer.close();
  }
}
