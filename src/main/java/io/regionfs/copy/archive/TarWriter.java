package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/** Writes an archive. Each file is begun, then its bytes are written, then it is ended. */
final class TarWriter {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Tapes have records of this length, and other tools expect it. */
  private static final int RECORD_BYTES = 20 * TarHeader.BLOCK;

  private final FileChannel out;
  private final boolean seekable;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
  private long position;

  /** Bytes of the current file that are still to be written. */
  private long left;

  private int padding;

  /**
   * The caller closes the channel.
   *
   * @param seekable false: it may be a pipe
   */
  TarWriter(FileChannel out, boolean seekable) {
    this.out = out;
    this.seekable = seekable;
  }

  /** Where the next byte goes. */
  long position() {
    return position;
  }

  /**
   * Removes what was written after this position.
   *
   * @return false if the archive goes to a pipe
   */
  boolean cutAt(long earlier) throws IOException {
    if (!seekable) {
      return false;
    }
    flush();
    out.truncate(earlier).position(earlier);
    position = earlier;
    left = 0;
    padding = 0;
    return true;
  }

  void begin(ArchivedFile file) throws IOException {
    PaxRecords pax = new PaxRecords();
    String name = file.name().isEmpty() ? "." : file.name();
    name = file.isDirectory() ? name + "/" : name;
    byte[] map = new byte[0];
    left = DataExtent.lengthOf(file.segments());
    if (file.isFile() && left != file.size()) {
      map = SparseMap.encode(file.segments(), file.size());
      pax.put(SparseMap.MAJOR, "1");
      pax.put(SparseMap.MINOR, "0");
      pax.put(SparseMap.NAME, name);
      pax.put(SparseMap.SIZE, Long.toString(file.size()));
      int slash = name.lastIndexOf('/') + 1;
      name = name.substring(0, slash) + "GNUSparseFile.0/" + name.substring(slash);
    }
    left += map.length;
    padding = TarHeader.padding(left);
    TarHeader header = new TarHeader(type(file), name);
    String link = file.sameAs() == null ? file.link() : file.sameAs();
    header.link(link);
    putIf(name.length() > TarHeader.NAME_BYTES, pax, "path", name);
    putIf(link.length() > TarHeader.NAME_BYTES, pax, "linkpath", link);
    fill(header, file, pax);
    if (!pax.isEmpty()) {
      extended(name, pax.encode());
    }
    put(header.sealed());
    write(ByteBuffer.wrap(map));
  }

  private static void putIf(boolean needed, PaxRecords pax, String key, String value) {
    if (needed) {
      pax.put(key, value);
    }
  }

  private void fill(TarHeader header, ArchivedFile file, PaxRecords pax) {
    header.mode(file.mode());
    header.device(file.major(), file.minor());
    putIf(!header.uid(file.uid()), pax, "uid", Integer.toUnsignedString(file.uid()));
    putIf(!header.gid(file.gid()), pax, "gid", Integer.toUnsignedString(file.gid()));
    putIf(!header.size(left), pax, "size", Long.toString(left));
    header.modified(file.modified().getEpochSecond());
    pax.putTime("mtime", file.modified());
    if (file.accessed() != null) {
      pax.putTime("atime", file.accessed());
    }
    ArchivedXattrs.write(file.xattrs(), pax);
    PlacementAttributes.writeStripes(file.stripes(), pax);
  }

  private static char type(ArchivedFile file) {
    if (file.sameAs() != null) {
      return '1';
    }
    return switch (file.type()) {
      case FileStat.SYMLINK -> '2';
      case FileStat.CHARACTER_DEVICE -> '3';
      case FileStat.BLOCK_DEVICE -> '4';
      case FileStat.DIRECTORY -> '5';
      case FileStat.FIFO -> '6';
      default -> '0';
    };
  }

  private void extended(String name, byte[] records) throws IOException {
    String base = name.substring(name.lastIndexOf('/', name.length() - 2) + 1);
    TarHeader header = new TarHeader('x', "PaxHeaders/" + base);
    header.mode(0644);
    header.uid(0);
    header.gid(0);
    header.size(records.length);
    header.modified(0);
    put(header.sealed());
    put(records);
    put(new byte[TarHeader.padding(records.length)]);
  }

  private void put(byte[] bytes) throws IOException {
    put(ByteBuffer.wrap(bytes));
  }

  private void put(ByteBuffer bytes) throws IOException {
    position += bytes.remaining();
    if (bytes.remaining() > buffer.remaining()) {
      flush();
    }
    if (bytes.remaining() < buffer.capacity()) {
      buffer.put(bytes);
    } else {
      send(bytes);
    }
  }

  private void send(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      out.write(bytes);
    }
  }

  private void flush() throws IOException {
    send(buffer.flip());
    buffer.clear();
  }

  /** Writes the next bytes of the file that was begun. */
  void write(ByteBuffer bytes) throws IOException {
    left -= bytes.remaining();
    if (left < 0) {
      throw new IllegalStateException("more bytes than were announced");
    }
    put(bytes);
  }

  /**
   * Ends a file. Zeros take the place of bytes that were announced and not written.
   *
   * @return how many these are
   */
  long end() throws IOException {
    long missing = left;
    while (left > 0) {
      write(ByteBuffer.allocate((int) Math.min(left, BUFFER_BYTES / 2)));
    }
    put(new byte[padding]);
    padding = 0;
    return missing;
  }

  /** Ends the archive. */
  void finish() throws IOException {
    put(new byte[2 * TarHeader.BLOCK]);
    put(new byte[Math.floorMod(-position, RECORD_BYTES)]);
    flush();
  }
}
