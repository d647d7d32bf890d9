package io.regionfs.model;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads values that people type, wherever they give them: as an option, in {@code -o}, in a
 * variable, in an attribute or in the settings of the library. Blanks and line ends around a value
 * do not count, nor does the case of its letters.
 *
 * <p>A wrong value is an {@link IllegalArgumentException} whose message says what is right.
 */
public final class UserInput {
  private static final Pattern SIZE =
      Pattern.compile("(\\d+(?:\\.\\d+)?)[\\s\\h]*([KMGTP]?)(?:I?B)?", Pattern.CASE_INSENSITIVE);
  private static final Pattern PERCENT = Pattern.compile("(\\d+(?:\\.\\d+)?)\\h*%");
  private static final String UNITS = "KMGTP";
  private static final Pattern SECONDS =
      Pattern.compile("([+-]?\\d{1,18})\\h*s?", Pattern.CASE_INSENSITIVE);
  private static final char BYTE_ORDER_MARK = 0xfeff;

  private UserInput() {}

  /**
   * The value without what tools leave around it: the line end of echo(1), the NUL of a C string,
   * an editor's byte order mark, a web page's no-break space.
   */
  public static String strip(String text) {
    int start = 0;
    int end = text.length();
    while (start < end && isBlank(text.charAt(start))) {
      start++;
    }
    while (start < end && isBlank(text.charAt(end - 1))) {
      end--;
    }
    return text.substring(start, end);
  }

  /** Whether {@link #strip} removes this character. */
  public static boolean isBlank(char c) {
    return c == 0 || c == BYTE_ORDER_MARK || Character.isWhitespace(c) || Character.isSpaceChar(c);
  }

  /** Whether the text means this keyword. */
  public static boolean is(String text, String keyword) {
    return strip(text).equalsIgnoreCase(keyword);
  }

  /** Bytes, at least 1, from 4096, 512M or 1.5 GiB. Units are powers of 1024. */
  public static long size(String text) {
    Matcher matcher = SIZE.matcher(strip(text));
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "'" + text + "' is not a size: write bytes, or a number with K, M, G, T or P (512M, 4G)");
    }
    String unit = matcher.group(2).toUpperCase(Locale.ROOT);
    int power = unit.isEmpty() ? 0 : UNITS.indexOf(unit) + 1;
    BigDecimal bytes =
        new BigDecimal(matcher.group(1)).multiply(BigDecimal.valueOf(1L << (10 * power)));
    BigDecimal whole = bytes.setScale(0, RoundingMode.DOWN);
    if (whole.signum() == 0 || whole.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
      throw new IllegalArgumentException("'" + text + "' is not a size between 1 byte and 7P");
    }
    return whole.longValueExact();
  }

  /**
   * As {@link #size(String)}, or a percentage such as 50%.
   *
   * @param whole the bytes that are 100%; it is asked only for a percentage
   */
  public static long size(String text, LongSupplier whole) {
    Matcher matcher = PERCENT.matcher(strip(text));
    if (!matcher.matches()) {
      if (!SIZE.matcher(strip(text)).matches()) {
        throw new IllegalArgumentException(
            "'"
                + text
                + "' is not a size: write bytes, a number with K, M, G, T or P (512M, 4G),"
                + " or a percentage (50%)");
      }
      return size(text);
    }
    BigDecimal share = new BigDecimal(matcher.group(1)).movePointLeft(2);
    if (share.signum() == 0 || share.compareTo(BigDecimal.ONE) > 0) {
      throw new IllegalArgumentException("'" + text + "' is not a size above 0% and up to 100%");
    }
    long all = whole.getAsLong();
    long bytes = share.multiply(BigDecimal.valueOf(all)).longValue();
    if (bytes < 1) {
      throw new IllegalArgumentException("'" + text + "' of " + Sizes.format(all) + " is nothing");
    }
    return bytes;
  }

  /** True for yes, true, on and 1; false for no, false, off and 0; empty for anything else. */
  public static Optional<Boolean> truth(String text) {
    return switch (strip(text).toLowerCase(Locale.ROOT)) {
      case "yes", "true", "on", "1" -> Optional.of(true);
      case "no", "false", "off", "0" -> Optional.of(false);
      default -> Optional.empty();
    };
  }

  /** As {@link #truth}, for a setting that is off if it is empty. */
  public static boolean isOn(String setting, String text) {
    if (strip(text).isEmpty()) {
      return false;
    }
    return truth(text)
        .orElseThrow(
            () -> new IllegalArgumentException(setting + " must be yes or no, not '" + text + "'"));
  }

  /** From 30 or 30s. The caller checks the range. */
  public static long seconds(String setting, String text) {
    Matcher matcher = SECONDS.matcher(strip(text));
    if (!matcher.matches()) {
      throw new IllegalArgumentException(setting + " '" + text + "' is not a number of seconds");
    }
    return Long.parseLong(matcher.group(1));
  }

  /** On how many hosts a file is to be, from 1 to {@link Copies#MOST}. */
  public static int replicas(String text) {
    String number = strip(text);
    if (!number.matches("0*[1-" + ReplicaSet.MOST_WANTED + "]")) {
      throw new IllegalArgumentException("replicas '" + text + "' is not 1, 2 or 3");
    }
    return Integer.parseInt(number);
  }

  /** The constant with this name. */
  public static <E extends Enum<E>> Optional<E> choice(String text, E[] constants) {
    return Arrays.stream(constants).filter(one -> is(text, one.name())).findFirst();
  }

  /**
   * The known name that the text means: the one that is spelled so, else the only one that differs
   * in case alone. If there is neither, it is the text itself, which then names no host.
   */
  public static String hostName(String text, Collection<String> known) {
    String name = strip(text);
    List<String> alike = known.stream().filter(name::equalsIgnoreCase).distinct().toList();
    return alike.size() == 1 ? alike.get(0) : name;
  }
}
