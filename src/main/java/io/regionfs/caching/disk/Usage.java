package io.regionfs.caching.disk;

import static io.regionfs.caching.disk.DiskDirectory.SUBDIRECTORIES;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.disk.Supply.Unit;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;

/**
 * The bytes and pieces of each subdirectory, which all processes share in the file {@link
 * DiskDirectory#USAGE}. So a start examines no piece. They are counted again if that file is
 * damaged or from an earlier boot, and whenever a subdirectory is listed. The file is locked until
 * {@link #close}. For one thread.
 */
final class Usage implements AutoCloseable {
  private static final int PIECES = SUBDIRECTORIES * Long.BYTES;
  private static final int SUM = PIECES + SUBDIRECTORIES * Integer.BYTES;
  private static final int FILE_BYTES = SUM + Long.BYTES;
  private static final int LOCK_EX = 2;
  private static final int LOCK_UN = 8;

  private final DiskDirectory directory;
  private final long boot;
  private final int file;
  private final long[] bytes = new long[SUBDIRECTORIES];
  private final int[] pieces = new int[SUBDIRECTORIES];

  private Usage(DiskDirectory directory, long boot, int file) {
    this.directory = directory;
    this.boot = boot;
    this.file = file;
  }

  /**
   * @param boot differs after each boot, which may have lost changes
   */
  static Usage lock(DiskDirectory directory, long boot) throws IOException {
    int flags = LibC.O_RDWR | LibC.O_CREAT | AtSyscalls.O_NOFOLLOW;
    int file = AtSyscalls.open(directory.descriptor, DiskDirectory.USAGE, flags, 0600);
    Usage usage = new Usage(directory, boot, file);
    try {
      AtSyscalls.checked(LibC.INSTANCE.flock(file, LOCK_EX));
      if (!usage.load()) {
        for (int number = 0; number < SUBDIRECTORIES; number++) {
          var _ = usage.list(number);
        }
      }
      return usage;
    } catch (IOException | RuntimeException e) {
      usage.close();
      throw e;
    }
  }

  long of(Unit unit) {
    return unit == Unit.BYTES ? Arrays.stream(bytes).sum() : Arrays.stream(pieces).sum();
  }

  /** As {@link DiskDirectory#pieces}. */
  Map<String, FileStat> list(int number) throws IOException {
    Map<String, FileStat> found = directory.pieces(number);
    bytes[number] = found.values().stream().mapToLong(FileStat::size).sum();
    pieces[number] = found.size();
    return found;
  }

  void add(String piece, long size) {
    int number = DiskDirectory.subdirectoryOf(piece);
    bytes[number] += size;
    pieces[number]++;
  }

  /** Removes the piece's file too. */
  void remove(String piece, long size) throws IOException {
    directory.remove(piece);
    int number = DiskDirectory.subdirectoryOf(piece);
    bytes[number] = Math.max(0, bytes[number] - size);
    pieces[number] = Math.max(0, pieces[number] - 1);
  }

  private boolean load() {
    long memory = RawMemory.allocate(FILE_BYTES);
    try {
      boolean valid =
          LibC.INSTANCE.pread(file, memory, FILE_BYTES, 0) == FILE_BYTES
              && RawMemory.getLong(memory + SUM) == boot + PieceFiles.checksum(memory, SUM);
      for (int number = 0; valid && number < SUBDIRECTORIES; number++) {
        bytes[number] = RawMemory.getLong(memory + (long) number * Long.BYTES);
        pieces[number] = RawMemory.getInt(memory + PIECES + (long) number * Integer.BYTES);
      }
      return valid;
    } finally {
      RawMemory.free(memory);
    }
  }

  void store() throws IOException {
    long memory = RawMemory.allocate(FILE_BYTES);
    try {
      for (int number = 0; number < SUBDIRECTORIES; number++) {
        RawMemory.putLong(memory + (long) number * Long.BYTES, bytes[number]);
        RawMemory.putInt(memory + PIECES + (long) number * Integer.BYTES, pieces[number]);
      }
      RawMemory.putLong(memory + SUM, boot + PieceFiles.checksum(memory, SUM));
      AtSyscalls.checked(LibC.INSTANCE.pwrite(file, memory, FILE_BYTES, 0));
    } finally {
      RawMemory.free(memory);
    }
  }

  @Override
  public void close() {
    LibC.INSTANCE.flock(file, LOCK_UN); // a child process may share the descriptor
    LibC.INSTANCE.close(file);
  }
}
