package io.regionfs.copy.archive;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The records of an extended header: {@code LENGTH KEY=VALUE\n}, where the length counts
 * everything. Source: pax(1) of POSIX.
 */
final class PaxRecords {
  private static final int NANO_DIGITS = 9;

  private final Map<String, byte[]> records = new LinkedHashMap<>();

  Map<String, byte[]> all() {
    return records;
  }

  boolean isEmpty() {
    return records.isEmpty();
  }

  void put(String key, String value) {
    put(key, value.getBytes(StandardCharsets.ISO_8859_1));
  }

  void put(String key, byte[] value) {
    records.put(key, value);
  }

  void putTime(String key, Instant time) {
    put(key, time.getNano() == 0 ? Long.toString(time.getEpochSecond()) : decimal(time));
  }

  private static String decimal(Instant time) {
    boolean negative = time.getEpochSecond() < 0;
    long seconds = negative ? -(time.getEpochSecond() + 1) : time.getEpochSecond();
    int nanos = negative ? 1_000_000_000 - time.getNano() : time.getNano();
    return "%s%d.%09d".formatted(negative ? "-" : "", seconds, nanos);
  }

  @Nullable String text(String key) {
    byte[] value = records.get(key);
    return value == null ? null : new String(value, StandardCharsets.ISO_8859_1);
  }

  /** Null if there is no such record, or it is no number. */
  @Nullable Long number(String key) {
    String text = text(key);
    try {
      return text == null ? null : Long.valueOf(text);
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /**
   * As {@link #number}, for a value without which the archive cannot be read.
   *
   * @throws IllegalArgumentException if it is no number
   */
  @Nullable Long length(String key) {
    Long number = number(key);
    if (number == null && records.containsKey(key)) {
      throw new IllegalArgumentException("its " + key + " is no number");
    }
    return number;
  }

  /** Null if there is no such record, or it is no time. */
  @Nullable Instant time(String key) {
    String text = text(key);
    if (text == null || !text.matches("-?\\d{1,18}(\\.\\d*)?")) {
      return null;
    }
    boolean negative = text.startsWith("-");
    String digits = negative ? text.substring(1) : text;
    int point = digits.indexOf('.');
    long seconds = Long.parseLong(point < 0 ? digits : digits.substring(0, point));
    if (seconds >= -Instant.MIN.getEpochSecond() || seconds >= Instant.MAX.getEpochSecond()) {
      return null;
    }
    String fraction = point < 0 ? "" : digits.substring(point + 1);
    long nanos = Long.parseLong((fraction + "0".repeat(NANO_DIGITS)).substring(0, NANO_DIGITS));
    return negative
        ? Instant.ofEpochSecond(-seconds, -nanos)
        : Instant.ofEpochSecond(seconds, nanos);
  }

  byte[] encode() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    records.forEach((key, value) -> {
      byte[] start = (" " + key + "=").getBytes(StandardCharsets.ISO_8859_1);
      int rest = start.length + value.length + 1;
      int length = rest + Integer.toString(rest).length();
      length = rest + Integer.toString(length).length();
      out.writeBytes(Integer.toString(length).getBytes(StandardCharsets.ISO_8859_1));
      out.writeBytes(start);
      out.writeBytes(value);
      out.write('\n');
    });
    return out.toByteArray();
  }

  /**
   * Adds the records of a header. Later ones replace earlier ones.
   *
   * @throws IllegalArgumentException if they are damaged
   */
  void parse(byte[] header) {
    int at = 0;
    while (at < header.length && header[at] != 0) {
      int space = indexOf(header, ' ', at, header.length);
      int length = Integer.parseInt(text(header, at, space));
      int end = at + length;
      if (length < 1 || length > header.length - at || header[end - 1] != '\n') {
        throw new IllegalArgumentException("a record of an extended header has a wrong length");
      }
      int equals = indexOf(header, '=', space + 1, end);
      byte[] value = new byte[end - 1 - (equals + 1)];
      System.arraycopy(header, equals + 1, value, 0, value.length);
      String key = text(header, space + 1, equals);
      if (key.equals("GNU.sparse.offset") || key.equals("GNU.sparse.numbytes")) {
        String before = text(SparseMap.PARTS);
        put(SparseMap.PARTS, (before == null ? "" : before + ",") + text(value, 0, value.length));
      } else {
        put(key, value);
      }
      at = end;
    }
  }

  private static String text(byte[] bytes, int from, int to) {
    return new String(bytes, from, to - from, StandardCharsets.ISO_8859_1);
  }

  private static int indexOf(byte[] bytes, char wanted, int from, int end) {
    for (int i = from; i < end; i++) {
      if (bytes[i] == wanted) {
        return i;
      }
    }
    throw new IllegalArgumentException("a record of an extended header has no '" + wanted + "'");
  }
}
