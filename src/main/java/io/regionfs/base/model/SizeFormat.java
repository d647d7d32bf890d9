package io.regionfs.base.model;

import java.util.Locale;

/** Formats sizes in bytes for messages. Units are powers of 1024. */
public final class SizeFormat {
  private static final String UNITS = "KMGTP";

  private SizeFormat() {}

  /** For display, with two or three digits: "1.5 GiB". */
  public static String format(long bytes) {
    if (bytes < 1024) {
      return bytes + " B";
    }
    int power = Math.min((63 - Long.numberOfLeadingZeros(bytes)) / 10, UNITS.length());
    double value = bytes / (double) (1L << (10 * power));
    String number = String.format(Locale.ROOT, value < 100 ? "%.1f" : "%.0f", value);
    return number + " " + UNITS.charAt(power - 1) + "iB";
  }

  /** As data sheets give it: 400 Gbit/s, 2.5 Gbit/s, 100 Mbit/s. */
  public static String linkSpeed(int megabits) {
    int tenths = megabits % 1000 / 100;
    return megabits < 1000
        ? megabits + " Mbit/s"
        : megabits / 1000 + (tenths == 0 ? "" : "." + tenths) + " Gbit/s";
  }
}
