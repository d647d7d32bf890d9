package io.regionfs.copy.archive;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * How GNU tar says where a file has bytes. Version 1.0, which is written here, has a map at the
 * beginning of the bytes. Source: the manual of GNU tar, "Storing Sparse Files".
 */
final class SparseMap {
  static final String PREFIX = "GNU.sparse.";
  static final String PARTS = "GNU.sparse.map";
  static final String NAME = "GNU.sparse.name";
  static final String SIZE = "GNU.sparse.realsize";
  static final String OLD_SIZE = "GNU.sparse.size";
  static final String MAJOR = "GNU.sparse.major";
  static final String MINOR = "GNU.sparse.minor";

  private SparseMap() {}

  /** The count of parts, then offset and length of each, one number in a line, in whole blocks. */
  static byte[] encode(List<DataExtent> extents, long size) {
    List<DataExtent> parts = new ArrayList<>(extents);
    DataExtent last = parts.isEmpty() ? new DataExtent(0, 0) : parts.getLast();
    if (last.offset() + last.length() < size || parts.isEmpty()) {
      parts.add(new DataExtent(size, 0)); // says how long the file is
    }
    StringBuilder text = new StringBuilder().append(parts.size()).append('\n');
    for (DataExtent part : parts) {
      text.append(part.offset()).append('\n').append(part.length()).append('\n');
    }
    ByteArrayOutputStream map = new ByteArrayOutputStream();
    map.writeBytes(text.toString().getBytes(StandardCharsets.ISO_8859_1));
    map.writeBytes(new byte[TarHeader.padding(map.size())]);
    return map.toByteArray();
  }

  /**
   * Checks parts as they are in an archive.
   *
   * @param numbers offset and length of each part
   * @throws IllegalArgumentException if they overlap or go beyond the size
   */
  static List<DataExtent> of(List<Long> numbers, long size) {
    if (size < 0 || numbers.size() % 2 != 0) {
      throw new IllegalArgumentException("the map of a file with holes is incomplete");
    }
    List<DataExtent> extents = new ArrayList<>();
    long end = 0;
    for (int i = 0; i + 1 < numbers.size(); i += 2) {
      DataExtent next = new DataExtent(numbers.get(i), numbers.get(i + 1));
      if (next.offset() < end || next.length() < 0 || next.length() > size - next.offset()) {
        throw new IllegalArgumentException("the parts of a file with holes overlap");
      }
      end = next.offset() + next.length();
      if (next.length() > 0) {
        extents.add(next);
      }
    }
    return extents;
  }

  /** The parts as versions 0.0 and 0.1 have them. */
  static List<DataExtent> parse(String text, long size) {
    List<Long> numbers = new ArrayList<>();
    for (String number : text.split(",", -1)) {
      numbers.add(Long.valueOf(number));
    }
    return of(numbers, size);
  }
}
