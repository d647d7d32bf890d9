package io.regionfs.caching.disk;

import static io.regionfs.caching.disk.PieceBuffer.BLOCK_BYTES;
import static io.regionfs.caching.disk.PieceBuffer.CHUNK_BYTES;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.zip.CRC32;

/**
 * Keeps each piece in a file, past the page cache. Nothing is synced, because the checksums tell
 * what a power failure has cut off.
 *
 * <pre>
 * 0      8               40                       4092            4096
 * | mark | digest of key | CRC-32 of each chunk.. | CRC-32 so far | bytes, to a whole block |
 * </pre>
 */
public final class PieceFiles implements PieceStore {
  private static final long MARK = 0x3130_4543_5053_4652L; // "RFSPCE01"
  private static final int DIGEST = Long.BYTES;
  private static final int SUMS = DIGEST + PieceKey.DIGEST_BYTES;
  private static final int OWN_SUM = BLOCK_BYTES - Integer.BYTES;

  private static final Duration USE_PRECISION = Duration.ofMinutes(1);
  private static final int POSIX_FADV_DONTNEED = 4;

  private final Environment environment;
  private final Path directory;
  private final DiskRoom room;

  /** Does not touch the disk. */
  public PieceFiles(Environment environment, DiskOptions options) throws IOException {
    this(environment, options, Supply::of);
  }

  PieceFiles(Environment environment, DiskOptions options, Supply.Source supplies)
      throws IOException {
    this.environment = environment;
    this.directory = options.directory();
    this.room = new DiskRoom(environment, options.mostBytes(), supplies);
  }

  @Override
  public Path directory() {
    return directory;
  }

  @Override
  public Found read(PieceKey key, PieceBuffer range) throws IOException {
    try (DiskDirectory top = DiskDirectory.openIfThere(directory)) {
      String path = key.file();
      int flags = LibC.O_RDONLY | LibC.O_NONBLOCK | AtSyscalls.O_NOFOLLOW;
      int file = top == null ? -1 : DiskDirectory.open(top.descriptor, path, flags);
      if (file < 0) {
        return Found.NOTHING;
      }
      try {
        var _ = bypassPageCache(file);
        Found found = read(file, key, range);
        Instant due = environment.timeOfDay().minus(USE_PRECISION);
        if (found == Found.PIECE && AtSyscalls.stat(file, "").modified().isBefore(due)) {
          noteUse(file);
        }
        return found;
      } finally {
        close(file);
      }
    }
  }

  private static Found read(int file, PieceKey key, PieceBuffer range) throws IOException {
    int first = range.start == 0 ? range.bytes() : BLOCK_BYTES;
    long got = checked(LibC.INSTANCE.pread(file, range.header, first, 0));
    if (got < BLOCK_BYTES
        || RawMemory.getInt(range.header + OWN_SUM) != checksum(range.header, OWN_SUM)) {
      return Found.DAMAGE;
    }
    if (RawMemory.getLong(range.header) != MARK
        || !Arrays.equals(key.digest(), RawMemory.bytes(range.header + DIGEST, SUMS - DIGEST))) {
      return Found.NOTHING;
    }
    if (range.start > 0) {
      long to = range.addressOf(range.start);
      got += checked(LibC.INSTANCE.pread(file, to, range.bytes() - first, first + range.start));
    }
    byte[] scratch = new byte[Math.min(CHUNK_BYTES, range.end)];
    for (int chunk = range.start; chunk < range.end; chunk += CHUNK_BYTES) {
      if (got < range.bytes()
          || RawMemory.getInt(sumOf(range, chunk)) != checksum(range, chunk, scratch)) {
        return Found.DAMAGE;
      }
    }
    return Found.PIECE;
  }

  @Override
  public void prepare() throws IOException {
    DiskDirectory.make(directory).close();
  }

  @Override
  public Shortage giveWay() throws IOException {
    try (DiskDirectory top = DiskDirectory.openIfThere(directory)) {
      return top == null ? Shortage.NONE : room.giveWay(top);
    }
  }

  @Override
  public Shortage write(PieceKey key, PieceBuffer piece, Claim claim) throws IOException {
    try (DiskDirectory top = DiskDirectory.make(directory)) {
      try {
        return write(top, key, piece, claim);
      } catch (SystemCallException e) {
        if (e.errno() != Errno.EDQUOT.code() && e.errno() != Errno.ENOSPC.code()) {
          throw e;
        }
        Shortage cause = e.errno() == Errno.EDQUOT.code() ? Shortage.QUOTA : Shortage.SPACE;
        room.onRefused(top, cause);
        return cause;
      }
    }
  }

  private Shortage write(DiskDirectory top, PieceKey key, PieceBuffer piece, Claim claim)
      throws IOException {
    String path = key.file();
    String temporary = path + "." + Long.toHexString(environment.random().nextLong());
    Shortage shortage = room.create(top, key, temporary, piece.bytes(), claim);
    if (shortage != Shortage.NONE) {
      return shortage;
    }
    int file = AtSyscalls.open(top.descriptor, temporary, LibC.O_WRONLY | AtSyscalls.O_NOFOLLOW, 0);
    try {
      top.setLot(temporary, claim.lot());
      write(file, key, piece);
      AtSyscalls.rename(top.descriptor, temporary, top.descriptor, path, true);
      return Shortage.NONE;
    } catch (IOException e) {
      top.remove(temporary);
      throw e;
    } finally {
      close(file);
    }
  }

  private void write(int file, PieceKey key, PieceBuffer piece) throws IOException {
    long padding = piece.addressOf(piece.end);
    RawMemory.fill(padding, piece.header + piece.bytes() - padding, (byte) 0);
    RawMemory.fill(piece.header, BLOCK_BYTES, (byte) 0);
    RawMemory.putLong(piece.header, MARK);
    RawMemory.put(piece.header + DIGEST, key.digest(), 0, PieceKey.DIGEST_BYTES);
    byte[] scratch = new byte[Math.min(CHUNK_BYTES, piece.end)];
    for (int chunk = 0; chunk < piece.end; chunk += CHUNK_BYTES) {
      RawMemory.putInt(sumOf(piece, chunk), checksum(piece, chunk, scratch));
    }
    RawMemory.putInt(piece.header + OWN_SUM, checksum(piece.header, OWN_SUM));
    boolean direct = bypassPageCache(file);
    for (long done = 0; done < piece.bytes(); ) {
      done += checked(LibC.INSTANCE.pwrite(file, piece.header + done, piece.bytes() - done, done));
    }
    if (!direct) { // only clean pages can be dropped
      var _ = checked(LibC.INSTANCE.syscall(Syscalls.FDATASYNC, file, 0, 0, 0, 0, 0));
    }
    noteUse(file);
  }

  /** A disk that has become read-only still serves its pieces. */
  private void noteUse(int file) {
    Instant now = environment.timeOfDay();
    long times = RawMemory.allocate(4 * Long.BYTES);
    for (long at = times; at < times + 4 * Long.BYTES; at += 2 * Long.BYTES) {
      RawMemory.putLong(at, now.getEpochSecond());
      RawMemory.putLong(at + Long.BYTES, now.getNano());
    }
    var _ = LibC.INSTANCE.futimens(file, times);
    RawMemory.free(times);
  }

  private static boolean bypassPageCache(int file) {
    return LibC.INSTANCE.fcntl(file, LibC.F_SETFL, LibC.O_DIRECT) >= 0;
  }

  /** Some filesystems refuse O_DIRECT, and some ignore it. */
  private static void close(int file) {
    var _ = LibC.INSTANCE.posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    LibC.INSTANCE.close(file);
  }

  private static long checked(long result) throws IOException {
    if (result < 0) {
      throw AtSyscalls.failure();
    }
    return result;
  }

  private static long sumOf(PieceBuffer buffer, int chunk) {
    return buffer.header + SUMS + (long) (chunk / CHUNK_BYTES) * Integer.BYTES;
  }

  private static int checksum(PieceBuffer buffer, int chunk, byte[] scratch) {
    return checksum(buffer.addressOf(chunk), Math.min(CHUNK_BYTES, buffer.end - chunk), scratch);
  }

  static int checksum(long address, int length) {
    return checksum(address, length, new byte[length]);
  }

  /** Both compilers of the JVM have processor instructions for CRC-32, but not for CRC-32C. */
  private static int checksum(long address, int length, byte[] scratch) {
    RawMemory.get(address, scratch, 0, length);
    CRC32 sum = new CRC32();
    sum.update(scratch, 0, length);
    return (int) sum.getValue();
  }
}
