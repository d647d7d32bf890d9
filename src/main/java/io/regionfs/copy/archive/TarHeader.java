package io.regionfs.copy.archive;

import java.nio.charset.StandardCharsets;

/**
 * One block of 512 bytes before each file. Source: tar(5), pax(1).
 *
 * <pre>
 *   0 name  100 mode  108 uid  116 gid  124 size  136 mtime  148 checksum  156 type  157 link
 *   257 magic  265 user  297 group  329 major  337 minor  345 prefix
 *   old GNU format: 386 parts of a file with holes  482 whether more follow  483 real size
 * </pre>
 */
final class TarHeader {
  static final int BLOCK = 512;
  static final int NAME_BYTES = 100;

  private static final int CHECKSUM = 148;
  private static final int TYPE = 156;
  private static final int LINK = 157;
  private static final int MAGIC = 257;
  private static final int PREFIX = 345;
  private static final int PREFIX_BYTES = 155;

  final byte[] bytes;

  TarHeader(byte[] bytes) {
    this.bytes = bytes;
  }

  TarHeader(char type, String name) {
    this(new byte[BLOCK]);
    bytes[TYPE] = (byte) type;
    text(0, name);
    System.arraycopy("ustar\00000".getBytes(StandardCharsets.ISO_8859_1), 0, bytes, MAGIC, 8);
  }

  /** The number of bytes that are missing to a whole block. */
  static int padding(long length) {
    return (int) (-length & (BLOCK - 1));
  }

  private void text(int at, String value) {
    byte[] text = value.getBytes(StandardCharsets.ISO_8859_1);
    System.arraycopy(text, 0, bytes, at, Math.min(text.length, NAME_BYTES));
  }

  void link(String target) {
    text(LINK, target);
  }

  /**
   * Writes a number in octal digits.
   *
   * @return false if it does not fit; the field is 0 then
   */
  private boolean number(int at, int width, long value) {
    String digits = Long.toOctalString(value);
    boolean fits = value >= 0 && digits.length() < width;
    String text = "0".repeat(width - 1) + (fits ? digits : "");
    byte[] field = text.substring(text.length() - width + 1).getBytes(StandardCharsets.ISO_8859_1);
    System.arraycopy(field, 0, bytes, at, field.length);
    return fits;
  }

  void mode(int mode) {
    number(100, 8, mode);
  }

  boolean uid(int uid) {
    return number(108, 8, uid & 0xffffffffL);
  }

  boolean gid(int gid) {
    return number(116, 8, gid & 0xffffffffL);
  }

  boolean size(long size) {
    return number(124, 12, size);
  }

  void modified(long seconds) {
    number(136, 12, seconds);
  }

  void device(int major, int minor) {
    number(329, 8, major);
    number(337, 8, minor);
  }

  /** The block with its checksum. */
  byte[] sealed() {
    number(CHECKSUM, 7, sum());
    bytes[CHECKSUM + 7] = ' ';
    return bytes;
  }

  private int sum() {
    int sum = 0;
    for (int i = 0; i < BLOCK; i++) {
      boolean own = i >= CHECKSUM && i < CHECKSUM + 8;
      sum += own ? ' ' : bytes[i] & 0xff;
    }
    return sum;
  }

  boolean isValid() {
    try {
      return number(CHECKSUM, 8) == sum();
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  boolean isEmpty() {
    for (byte one : bytes) {
      if (one != 0) {
        return false;
      }
    }
    return true;
  }

  char type() {
    return (char) (bytes[TYPE] & 0xff);
  }

  private String text(int at, int width) {
    int end = at;
    while (end < at + width && bytes[end] != 0) {
      end++;
    }
    return new String(bytes, at, end - at, StandardCharsets.ISO_8859_1);
  }

  String name() {
    String name = text(0, NAME_BYTES);
    boolean posix = text(MAGIC, 6).equals("ustar"); // the old GNU format has times there
    String prefix = posix ? text(PREFIX, PREFIX_BYTES) : "";
    return prefix.isEmpty() ? name : prefix + "/" + name;
  }

  String link() {
    return text(LINK, NAME_BYTES);
  }

  /**
   * Reads a number: octal digits, or binary if the first bit is set.
   *
   * @throws IllegalArgumentException if there is none
   */
  long number(int at, int width) {
    if (bytes[at] < 0) {
      long value = (byte) (bytes[at] << 1) >> 1; // the second bit is the sign
      for (int i = at + 1; i < at + width; i++) {
        if (value << 8 >> 8 != value) {
          throw new IllegalArgumentException("a number has more than 64 bits");
        }
        value = (value << 8) | (bytes[i] & 0xff);
      }
      return value;
    }
    String digits = text(at, width).strip();
    return digits.isEmpty() ? 0 : Long.parseLong(digits, 8);
  }

  int mode() {
    return (int) number(100, 8) & 07777;
  }

  long uid() {
    return number(108, 8);
  }

  long gid() {
    return number(116, 8);
  }

  long size() {
    return number(124, 12);
  }

  long modified() {
    return number(136, 12);
  }

  /** −1 if it is out of range, as {@link #minor}. */
  int major() {
    return small(number(329, 8));
  }

  int minor() {
    return small(number(337, 8));
  }

  private static int small(long number) {
    return number == (int) number ? (int) number : -1;
  }
}
