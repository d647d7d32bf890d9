package io.regionfs.base.posix;

import java.time.Instant;

/**
 * What statx(2) says.
 *
 * @param mode with the type
 * @param filesystem the numbers of its device, as one
 * @param major of a device, as {@code minor}
 */
public record FileStat(
    int mode,
    int uid,
    int gid,
    long size,
    long allocatedBytes,
    long links,
    long inode,
    long filesystem,
    int major,
    int minor,
    Instant accessed,
    Instant modified,
    Instant changed) {
  public static final int TYPE = 0170000;
  public static final int SOCKET = 0140000;
  public static final int SYMLINK = 0120000;
  public static final int FILE = 0100000;
  public static final int BLOCK_DEVICE = 0060000;
  public static final int DIRECTORY = 0040000;
  public static final int CHARACTER_DEVICE = 0020000;
  public static final int FIFO = 0010000;

  static final int BYTES = 256;
  private static final int BLOCK = 512;

  /** Reads struct statx. Source: linux/stat.h. */
  static FileStat at(long address) {
    return new FileStat(
        RawMemory.getShort(address + 28) & 0xffff,
        RawMemory.getInt(address + 20),
        RawMemory.getInt(address + 24),
        RawMemory.getLong(address + 40),
        RawMemory.getLong(address + 48) * BLOCK,
        RawMemory.getInt(address + 16) & 0xffffffffL,
        RawMemory.getLong(address + 32),
        ((long) RawMemory.getInt(address + 136) << 32)
            | (RawMemory.getInt(address + 140) & 0xffffffffL),
        RawMemory.getInt(address + 128),
        RawMemory.getInt(address + 132),
        time(address + 64),
        time(address + 112),
        time(address + 96));
  }

  static Instant time(long address) {
    return Instant.ofEpochSecond(RawMemory.getLong(address), RawMemory.getInt(address + 8));
  }

  public int type() {
    return mode & TYPE;
  }

  public boolean isFile() {
    return type() == FILE;
  }

  public boolean isDirectory() {
    return type() == DIRECTORY;
  }

  /** Since 1970. Times beyond the range of RegionFS wrap around, which only makes them differ. */
  public long modifiedNanos() {
    return modified.getEpochSecond() * 1_000_000_000L + modified.getNano();
  }
}
