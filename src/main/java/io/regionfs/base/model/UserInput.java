package io.regionfs.base.model;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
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
  private static final String NUMBER = "(\\d+(?:\\.\\d+)?|\\.\\d+)";
  private static final Pattern SIZE =
      Pattern.compile(NUMBER + "[\\s\\h]*(?:([KMGTP])I?B?|I?B|BYTES?)?", Pattern.CASE_INSENSITIVE);
  private static final Pattern PERCENT = Pattern.compile(NUMBER + "\\h*%");
  private static final String UNITS = "KMGTP";

  /** A smaller amount of memory without a unit is taken for one whose unit was forgotten. */
  public static final long LEAST_PLAIN_MEMORY = 1 << 20;

  /** What files from other systems leave around a path. Nobody means it as part of a name. */
  private static final Pattern FOREIGN_ENDS = Pattern.compile("^\\x{feff}|(\\r\\n?|\\x00)+\\z");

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

  /** Bytes, at least 1, from 4096, 512M, 32Mi or 1.5 GiB. Units are powers of 1024. */
  public static long size(String text) {
    Matcher matcher = SIZE.matcher(strip(text));
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "'" + text + "' is not a size: write bytes, or a number with K, M, G, T or P (512M, 4G)");
    }
    String unit = matcher.group(2);
    int power = unit == null ? 0 : UNITS.indexOf(unit.toUpperCase(Locale.ROOT)) + 1;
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
      throw new IllegalArgumentException(
          "'" + text + "' of " + SizeFormat.format(all) + " is nothing");
    }
    return bytes;
  }

  /**
   * As {@link #size(String, LongSupplier)}, for memory to lend. Slurm and Docker users write 64 for
   * 64M, so a small number needs a unit.
   */
  public static long memory(String text, LongSupplier whole) {
    long bytes = size(text, whole);
    String number = strip(text);
    if (bytes < LEAST_PLAIN_MEMORY && number.matches(NUMBER)) {
      throw new IllegalArgumentException(
          "'"
              + text
              + "' would be "
              + SizeFormat.format(bytes)
              + " of memory: add a unit, as in "
              + number
              + "M or "
              + number
              + "G");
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

  /**
   * A length of time, such as 90s, 1h30m or 7 days. The caller checks the range.
   *
   * @param plain the unit of a number that has none
   */
  public static Duration time(String setting, String text, ChronoUnit plain) {
    try {
      return TimeText.parse(strip(text), plain);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(setting + " '" + text + "' " + e.getMessage(), e);
    }
  }

  /** As {@link #time}, for a setting in whole seconds. */
  public static long seconds(String setting, String text) {
    Duration time = time(setting, text, ChronoUnit.SECONDS);
    if (!time.equals(Duration.ofSeconds(time.toSeconds()))) {
      throw new IllegalArgumentException(
          setting + " '" + text + "' is not a whole number of seconds");
    }
    return time.toSeconds();
  }

  /**
   * A path. A leading ~ is the home directory, also where no shell has expanded it. A name that
   * exists is always taken as it is, so blanks around it count if only then it names a file.
   */
  public static Path path(String text) {
    String home = System.getenv("HOME");
    return path(text, home == null || home.isEmpty() ? System.getProperty("user.home") : home);
  }

  static Path path(String text, String home) {
    if (text.isEmpty()) {
      throw new IllegalArgumentException("the path is empty: write . for the working directory");
    }
    String stripped = strip(text);
    if (stripped.equals(text)
        || stripped.isEmpty()
        || (text.indexOf(0) < 0 && mayExist(Path.of(text)))) {
      return inHome(text, home);
    }
    Path plain = inHome(stripped, home);
    return mayExist(plain) ? plain : inHome(FOREIGN_ENDS.matcher(text).replaceAll(""), home);
  }

  private static Path inHome(String text, String home) {
    boolean meansHome = (text.equals("~") || text.startsWith("~/")) && !mayExist(Path.of("~"));
    return meansHome ? Path.of(home, text.substring(1)) : Path.of(text);
  }

  private static boolean mayExist(Path path) {
    return !Files.notExists(path, LinkOption.NOFOLLOW_LINKS);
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
