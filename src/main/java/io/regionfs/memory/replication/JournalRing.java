package io.regionfs.memory.replication;

import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.proto.JournalRecord;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The file in which a backup has a node's journal. It lies in a tmpfs and outlives the process. The
 * node writes records into the ring one-sided, and the backup's host reads them.
 *
 * <pre>
 * file:     0  kept      position of the oldest record that is still needed
 *           8  applied   position of the first record that the backups of files lack
 *        4096  the ring
 * record:   0  mark      the journal's id xor the record's position
 *           8  length    int, of the body
 *          12  checksum  int, of the body
 *          16  body      a JournalRecord
 * </pre>
 *
 * A position counts all bytes that were ever written. So a record of an earlier round has a wrong
 * mark, and one that has arrived in part has a wrong checksum. Not safe for use by several threads.
 */
final class JournalRing implements AutoCloseable {
  static final int RING_BYTES = 4 << 20;

  private static final int KEPT = 0;
  private static final int APPLIED = KEPT + Long.BYTES;
  private static final int RING = 4096;
  private static final int FILE_BYTES = RING + RING_BYTES;
  private static final int RECORD_HEADER_BYTES = Long.BYTES + 2 * Integer.BYTES;
  private static final LibC C = LibC.INSTANCE;

  private final long id;
  private final long address;

  /** A record, and the position of the next one. */
  record Found(JournalRecord record, long next) {}

  private JournalRing(long id, long address) {
    this.id = id;
    this.address = address;
  }

  /**
   * Maps the file, and makes it first if there is none.
   *
   * @throws FsException ENOSPC if that is not possible
   */
  static JournalRing open(Path file, long id) {
    int fd = C.open(file.toString(), LibC.O_RDWR | LibC.O_CREAT | LibC.O_CLOEXEC, 0600);
    if (fd < 0) {
      throw failure(file);
    }
    try {
      while (C.fallocate(fd, 0, 0, FILE_BYTES) != 0) {
        if (LibC.errno() != Errno.EINTR.code()) {
          throw failure(file);
        }
      }
      int protection = LibC.PROT_READ | LibC.PROT_WRITE;
      long address = C.mmap(0, FILE_BYTES, protection, LibC.MAP_SHARED, fd, 0);
      if (address == -1) {
        throw failure(file);
      }
      return new JournalRing(id, address);
    } finally {
      C.close(fd);
    }
  }

  private static FsException failure(Path file) {
    return new FsException(Errno.ENOSPC, "no memory for " + file + ": errno " + LibC.errno());
  }

  /** The bytes of a record at a position of the journal with this id. */
  static byte[] encode(long id, long position, JournalRecord record) {
    byte[] body = record.toByteArray();
    return ByteBuffer.allocate(RECORD_HEADER_BYTES + body.length)
        .putLong(id ^ position)
        .putInt(body.length)
        .putInt(checksum(body))
        .put(body)
        .array();
  }

  private static int checksum(byte[] body) {
    CRC32C sum = new CRC32C();
    sum.update(body);
    return (int) sum.getValue();
  }

  /** Null if no whole record has arrived at this position. */
  @Nullable Found read(long position) {
    ByteBuffer header = ByteBuffer.wrap(bytes(position, RECORD_HEADER_BYTES));
    long mark = header.getLong();
    int length = header.getInt();
    if (mark != (id ^ position) || length <= 0 || length > RING_BYTES - RECORD_HEADER_BYTES) {
      return null;
    }
    byte[] body = bytes(position + RECORD_HEADER_BYTES, length);
    if (header.getInt() != checksum(body)) {
      return null;
    }
    try {
      return new Found(JournalRecord.parseFrom(body), position + RECORD_HEADER_BYTES + length);
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EIO, "a journal has a malformed record", e);
    }
  }

  private byte[] bytes(long position, int length) {
    byte[] bytes = new byte[length];
    int offset = Math.floorMod(position, RING_BYTES);
    int first = Math.min(length, RING_BYTES - offset);
    RawMemory.get(ringAddress() + offset, bytes, 0, first);
    RawMemory.get(ringAddress(), bytes, first, length - first);
    return bytes;
  }

  long ringAddress() {
    return address + RING;
  }

  long kept() {
    return RawMemory.getLongVolatile(address + KEPT);
  }

  void kept(long position) {
    RawMemory.putLongVolatile(address + KEPT, position);
  }

  long applied() {
    return RawMemory.getLongVolatile(address + APPLIED);
  }

  void applied(long position) {
    RawMemory.putLongVolatile(address + APPLIED, position);
  }

  /** To be called once. The file stays. */
  @Override
  public void close() {
    C.munmap(address, FILE_BYTES);
  }
}
