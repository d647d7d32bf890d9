package io.regionfs.base.model;

import java.util.Locale;

/** Formats counts for messages, such as a number of files. */
public final class CountFormat {
  private CountFormat() {}

  /** With separators: "5,432". */
  public static String format(long count) {
    return String.format(Locale.ROOT, "%,d", count);
  }

  /** "1 host", "3 hosts". */
  public static String of(long count, String noun) {
    return of(count, noun, noun + "s");
  }

  /** "1 copy stays", "2 copies stay". */
  public static String of(long count, String one, String several) {
    return format(count) + " " + (count == 1 ? one : several);
  }

  public static String files(long count) {
    return of(count, "file");
  }
}
