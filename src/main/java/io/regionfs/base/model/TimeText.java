package io.regionfs.base.model;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The forms of a length of time, for {@link UserInput#time}. */
final class TimeText {
  private static final String NUMBER = "\\+?(\\d{1,18}(?:\\.\\d{1,18})?|\\.\\d{1,18})";
  private static final Pattern TERM = Pattern.compile(NUMBER + "\\h*([a-zA-Z]+)(?:,?\\h*(?=.))?");

  /** As in Slurm: days-hours:minutes:seconds. */
  private static final Pattern CLOCK =
      Pattern.compile("(?:(\\d{1,5})-)?(\\d{1,6}):([0-5]\\d):([0-5]\\d)");

  private TimeText() {}

  /**
   * @throws IllegalArgumentException with the rest of a sentence that begins with the text
   */
  static Duration parse(String text, ChronoUnit plain) {
    try {
      Matcher clock = CLOCK.matcher(text);
      if (clock.matches()) {
        return times(clock.group(1) == null ? "0" : clock.group(1), ChronoUnit.DAYS)
            .plus(times(clock.group(2), ChronoUnit.HOURS))
            .plus(times(clock.group(3), ChronoUnit.MINUTES))
            .plus(times(clock.group(4), ChronoUnit.SECONDS));
      }
      if (text.matches("[Pp][^-]+")) {
        return Duration.parse(text); // ISO 8601, as Java prints it
      }
      return text.matches(NUMBER) ? times(text, plain) : terms(text, plain);
    } catch (DateTimeParseException e) {
      throw noTime(plain);
    } catch (ArithmeticException e) {
      throw new IllegalArgumentException("is too long", e);
    }
  }

  /** Numbers with units, the largest unit first. */
  private static Duration terms(String text, ChronoUnit plain) {
    Duration sum = Duration.ZERO;
    ChronoUnit before = ChronoUnit.FOREVER;
    Matcher term = TERM.matcher(text);
    do {
      if (!term.lookingAt()) {
        throw noTime(plain);
      }
      if (term.group(2).equals("M") && before != ChronoUnit.HOURS) {
        throw new IllegalArgumentException(
            "may mean minutes or months: write " + term.group(1) + "m, or a number of days");
      }
      ChronoUnit unit = unit(term.group(2), plain);
      if (unit.compareTo(before) >= 0) {
        throw noTime(plain);
      }
      sum = sum.plus(times(term.group(1), unit));
      before = unit;
    } while (term.region(term.end(), text.length()).regionStart() < text.length());
    return sum;
  }

  private static ChronoUnit unit(String name, ChronoUnit plain) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "ms", "msec", "millisecond", "milliseconds" -> ChronoUnit.MILLIS;
      case "s", "sec", "secs", "second", "seconds" -> ChronoUnit.SECONDS;
      case "m", "min", "mins", "minute", "minutes" -> ChronoUnit.MINUTES;
      case "h", "hr", "hrs", "hour", "hours" -> ChronoUnit.HOURS;
      case "d", "day", "days" -> ChronoUnit.DAYS;
      case "w", "week", "weeks" -> ChronoUnit.WEEKS;
      default -> throw noTime(plain);
    };
  }

  private static Duration times(String number, ChronoUnit unit) {
    BigDecimal millis =
        new BigDecimal(number).multiply(BigDecimal.valueOf(unit.getDuration().toMillis()));
    return Duration.ofMillis(millis.toBigInteger().longValueExact());
  }

  private static IllegalArgumentException noTime(ChronoUnit plain) {
    return new IllegalArgumentException(
        "is not a time: write "
            + (plain == ChronoUnit.MILLIS ? "milliseconds" : "seconds")
            + ", or numbers with ms, s, m, h, d or w (90s, 1h30m, 7 days)");
  }
}
