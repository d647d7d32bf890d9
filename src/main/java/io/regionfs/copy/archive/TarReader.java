package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads an archive of GNU tar, in its old format or the one of POSIX, or of this package. After
 * each file follow its bytes, which are skipped unless they are read.
 */
final class TarReader implements Members {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Names and attributes of a file are not larger. */
  static final int MOST_HEADER_BYTES = 16 << 20;

  private static final int OLD_PARTS = 386;
  private static final int OLD_PARTS_COUNT = 4;
  private static final int OLD_MORE = 482;
  private static final int OLD_SIZE = 483;
  private static final int FOLLOWING_PARTS_COUNT = 21;
  private static final int FOLLOWING_MORE = 504;
  private static final int NUMBER = 12;
  private static final int MOST_DIGITS = 20;

  private final FileChannel in;
  private final ArchiveSource source;
  private final Progress progress;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES).limit(0);
  private final PaxRecords everywhere = new PaxRecords();
  private long position;

  /** Bytes of the current file that are not read yet. */
  private long left;

  private int padding;

  /**
   * The caller closes the channel.
   *
   * @param progress is told of values that cannot be used
   */
  TarReader(FileChannel in, ArchiveSource source, Progress progress) {
    this.in = in;
    this.source = source;
    this.progress = progress;
  }

  private ArchiveException damaged(String reason) {
    return new ArchiveException(position, reason);
  }

  /** Whether the buffer has at least one byte now. */
  private boolean hasMore() throws IOException {
    if (!buffer.hasRemaining()) {
      buffer.clear();
      int read = 0;
      while (read == 0) {
        read = in.read(buffer);
      }
      buffer.flip();
    }
    return buffer.hasRemaining();
  }

  private void fill() throws IOException {
    if (!hasMore()) {
      throw damaged("it ends early: a part is missing");
    }
  }

  private byte[] take(int length) throws IOException {
    long end = position + length;
    byte[] bytes = takeAtMost(length);
    if (position < end) {
      throw damaged("it ends early: a part is missing");
    }
    return bytes;
  }

  /** Zeros take the place of bytes beyond the end. */
  private byte[] takeAtMost(int length) throws IOException {
    byte[] bytes = new byte[length];
    int done = 0;
    while (done < length && hasMore()) {
      int part = Math.min(length - done, buffer.remaining());
      buffer.get(bytes, done, part);
      done += part;
      position += part;
    }
    return bytes;
  }

  private void skip(long length) throws IOException {
    long rest = length;
    while (rest > 0) {
      if (!buffer.hasRemaining() && source == ArchiveSource.FILE) {
        if (in.size() - in.position() < rest) {
          position += in.size() - in.position();
          throw damaged("it ends early: a part is missing");
        }
        in.position(in.position() + rest);
        position += rest;
        return;
      }
      fill();
      int part = (int) Math.min(rest, buffer.remaining());
      buffer.position(buffer.position() + part);
      position += part;
      rest -= part;
    }
  }

  @Override
  public ArchivedFile.Contents contentsOf(ArchivedFile current) {
    return out -> {
      long at = 0;
      for (DataExtent segment : current.segments()) {
        long end = segment.offset() + segment.length();
        for (at = segment.offset(); at < end; ) {
          ByteBuffer bytes = data(end - at);
          int length = bytes.remaining();
          out.write(bytes, at);
          at += length;
        }
      }
      if (at < current.size()) {
        out.extend(current.size());
      }
    };
  }

  /**
   * The next bytes of the current file, valid until the next call. Empty if there are no more.
   *
   * @param most how many are wanted
   */
  private ByteBuffer data(long most) throws IOException {
    if (left == 0 || most == 0) {
      return ByteBuffer.allocate(0);
    }
    fill();
    int length = (int) Math.min(Math.min(left, most), buffer.remaining());
    ByteBuffer part = buffer.slice(buffer.position(), length);
    buffer.position(buffer.position() + length);
    position += length;
    left -= length;
    return part;
  }

  /**
   * The next file. Null at the end of the archive.
   *
   * @throws ArchiveException if the archive is damaged or ends early
   */
  @Override
  public @Nullable ArchivedFile next() throws IOException {
    skip(left);
    skip(padding);
    left = 0;
    padding = 0;
    PaxRecords pax = new PaxRecords();
    everywhere.all().forEach(pax::put);
    boolean announced = false;
    while (true) {
      TarHeader header = header();
      if (header.isEmpty()) {
        if (announced) {
          throw damaged("an extended header is not followed by its file");
        }
        requireEnd();
        return null;
      }
      announced |= header.type() != 'g' && header.type() != 'V';
      try {
        if (!isAboutOthers(header, pax)) {
          return file(header, pax);
        }
      } catch (IllegalArgumentException e) {
        throw damaged("the header of a file is damaged: " + e.getMessage());
      }
    }
  }

  /**
   * An archive ends with two blocks of zeros, of which one has been read. Zeros also take the place
   * of damaged headers, and separate archives that were concatenated.
   */
  private void requireEnd() throws IOException {
    if (!hasMore()) {
      progress.warning("", "the archive ends with one block of zeros instead of two");
      return;
    }
    if (!new TarHeader(takeAtMost(TarHeader.BLOCK)).isEmpty()) {
      throw damaged("a lone block of zeros is followed by more, which is not loaded");
    }
    while (source != ArchiveSource.DEVICE && hasMore()) {
      long start = position;
      TarHeader block = new TarHeader(takeAtMost(TarHeader.BLOCK));
      if (!block.isEmpty() && block.isValid()) {
        throw new ArchiveException(
            start, "more files follow its end and are not loaded: tar --ignore-zeros reads them");
      }
    }
  }

  private TarHeader header() throws IOException {
    long start = position;
    TarHeader header = new TarHeader(take(TarHeader.BLOCK));
    if (!header.isEmpty() && !header.isValid()) {
      position = start;
      throw damaged(
          start == 0
              ? "this is no tar archive" + compression(header.bytes)
              : "there should be the header of a file");
    }
    return header;
  }

  private static String compression(byte[] start) {
    int magic = ((start[0] & 0xff) << 8) | (start[1] & 0xff);
    return switch (magic) {
      case 0x1f8b -> ": gzip -dc ARCHIVE | regionfs load - DIR";
      case 0x28b5 -> ": zstd -dc ARCHIVE | regionfs load - DIR";
      case 0xfd37 -> ": xz -dc ARCHIVE | regionfs load - DIR";
      default -> "";
    };
  }

  /** Whether the header only tells more about the next one, or about all. */
  private boolean isAboutOthers(TarHeader header, PaxRecords pax) throws IOException {
    switch (header.type()) {
      case 'x', 'X' -> pax.parse(content(header));
      case 'g' -> {
        byte[] records = content(header);
        everywhere.parse(records);
        pax.parse(records);
      }
      case 'L' -> pax.put("path", ended(content(header)));
      case 'K' -> pax.put("linkpath", ended(content(header)));
      case 'V' -> content(header); // the label of a tape
      default -> {
        return false;
      }
    }
    return true;
  }

  private byte[] content(TarHeader header) throws IOException {
    long size = header.size();
    if (size < 0 || size > MOST_HEADER_BYTES) {
      throw damaged("an extended header of " + size + " bytes");
    }
    byte[] content = take((int) size);
    skip(TarHeader.padding(size));
    return content;
  }

  private static String ended(byte[] name) {
    int end = 0;
    while (end < name.length && name[end] != 0) {
      end++;
    }
    return new String(name, 0, end, StandardCharsets.ISO_8859_1);
  }

  private ArchivedFile file(TarHeader header, PaxRecords pax) throws IOException {
    String name = first(pax.text(SparseMap.NAME), pax.text("path"), header.name());
    int type = type(header.type(), name);
    boolean other = header.type() == '1';
    // No bytes follow a link, a device, a directory or a FIFO, whatever size its header has.
    boolean hasBytes = header.type() < '1' || header.type() > '6';
    left = hasBytes ? first(pax.length("size"), null, header.size()) : 0;
    if (left < 0) {
      throw damaged("a file of " + left + " bytes");
    }
    if (type == FileStat.DIRECTORY && left > 0 && header.type() != 'D') {
      progress.problem(
          name, "its name is that of a directory: its " + left + " bytes are not loaded");
    }
    padding = TarHeader.padding(left);
    List<DataExtent> extents = new ArrayList<>();
    long size = left;
    if (header.type() == 'S') {
      size = header.number(OLD_SIZE, NUMBER);
      extents.addAll(oldParts(header, size));
    } else if (first(pax.length(SparseMap.MAJOR), null, 0L) != 0) {
      if (!"1".equals(pax.text(SparseMap.MAJOR))) {
        throw damaged("a file has holes in a format that is not supported");
      }
      size = first(pax.length(SparseMap.SIZE), null, size);
      extents.addAll(mapBeforeData(size));
    } else if (pax.text(SparseMap.PARTS) != null) {
      size = first(pax.length(SparseMap.OLD_SIZE), pax.length(SparseMap.SIZE), size);
      extents.addAll(SparseMap.parse(first(pax.text(SparseMap.PARTS), null, ""), size));
    } else if (left > 0) {
      extents.add(new DataExtent(0, left));
    }
    if (DataExtent.lengthOf(extents) != left) {
      throw damaged("the parts of a file with holes are not those that it has");
    }
    String link = first(pax.text("linkpath"), null, header.link());
    HeaderValues values = new HeaderValues(name, header, pax, progress);
    values.warnOfUnknownKeywords();
    return new ArchivedFile(
        name,
        type,
        header.mode(),
        values.uid(),
        values.gid(),
        header.major(),
        header.minor(),
        other ? "" : link,
        other ? link : null,
        size,
        extents,
        values.accessed(),
        values.modified(),
        ArchivedXattrs.read(pax),
        PlacementAttributes.readStripes(pax));
  }

  private static <T> T first(@Nullable T one, @Nullable T two, T three) {
    return one != null ? one : two != null ? two : three;
  }

  /** 0 if it is unknown. */
  private static int type(char type, String name) {
    return switch (type) {
      case 0, '0', '7', 'S' -> name.endsWith("/") ? FileStat.DIRECTORY : FileStat.FILE;
      case '1' -> FileStat.FILE;
      case '2' -> FileStat.SYMLINK;
      case '3' -> FileStat.CHARACTER_DEVICE;
      case '4' -> FileStat.BLOCK_DEVICE;
      case '5', 'D' -> FileStat.DIRECTORY;
      case '6' -> FileStat.FIFO;
      default -> 0;
    };
  }

  /** The old format has parts in the header, and more in the blocks after it. */
  private List<DataExtent> oldParts(TarHeader header, long size) throws IOException {
    List<Long> numbers = new ArrayList<>();
    addParts(header, OLD_PARTS, OLD_PARTS_COUNT, numbers);
    boolean more = header.bytes[OLD_MORE] != 0;
    while (more) {
      TarHeader next = new TarHeader(take(TarHeader.BLOCK));
      addParts(next, 0, FOLLOWING_PARTS_COUNT, numbers);
      more = next.bytes[FOLLOWING_MORE] != 0;
    }
    return SparseMap.of(numbers, size);
  }

  private static void addParts(TarHeader block, int at, int count, List<Long> numbers) {
    for (int i = 0; i < count && block.bytes[at + 2 * NUMBER * i] != 0; i++) {
      numbers.add(block.number(at + 2 * NUMBER * i, NUMBER));
      numbers.add(block.number(at + 2 * NUMBER * i + NUMBER, NUMBER));
    }
  }

  /** Version 1.0 has a line for each number, in whole blocks before the bytes. */
  private List<DataExtent> mapBeforeData(long size) throws IOException {
    List<Long> numbers = new ArrayList<>();
    long wanted = 1; // the first number is the count of parts
    StringBuilder digits = new StringBuilder();
    while (numbers.size() < wanted) {
      if (left < TarHeader.BLOCK || digits.length() > MOST_DIGITS) {
        throw damaged("the map of a file with holes is incomplete");
      }
      left -= TarHeader.BLOCK;
      for (byte one : take(TarHeader.BLOCK)) {
        if (one != '\n') {
          digits.append((char) one);
        } else if (numbers.size() < wanted) {
          numbers.add(Long.valueOf(digits.toString()));
          digits.setLength(0);
          if (numbers.get(0) < 0 || numbers.get(0) > Integer.MAX_VALUE / 2) {
            throw damaged("a file has " + numbers.get(0) + " parts between holes");
          }
          wanted = 1 + 2 * numbers.get(0);
        }
      }
    }
    return SparseMap.of(numbers.subList(1, numbers.size()), size);
  }
}
