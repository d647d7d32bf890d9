package io.regionfs.model;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** How long files stay after they were last written. */
public record TimeToLive(long seconds) {
  private static final Pattern TEXT =
      Pattern.compile("(\\d{1,9}(?:\\.\\d{1,9})?)\\h*(|s|m|min|h|d|w)", Pattern.CASE_INSENSITIVE);
  private static final String UNITS = "smhd";
  private static final long[] UNIT_SECONDS = {1, 60, 3600, 86_400};
  private static final long WEEK_SECONDS = 7 * 86_400;
  private static final long MOST_SECONDS = 3650 * 86_400;

  /** From 90, 90s, 30m, 1.5h, 7d or 2w. Empty for other texts, below 1 s and above ten years. */
  public static Optional<TimeToLive> parse(String text) {
    Matcher matcher = TEXT.matcher(UserInput.strip(text));
    if (!matcher.matches()) {
      return Optional.empty();
    }
    char unit = (matcher.group(2).toLowerCase(Locale.ROOT) + "s").charAt(0);
    long each = unit == 'w' ? WEEK_SECONDS : UNIT_SECONDS[UNITS.indexOf(unit)];
    long seconds = new BigDecimal(matcher.group(1)).multiply(BigDecimal.valueOf(each)).longValue();
    return seconds < 1 || seconds > MOST_SECONDS
        ? Optional.empty()
        : Optional.of(new TimeToLive(seconds));
  }

  /** In the largest unit that gives a whole number. */
  @Override
  public String toString() {
    int unit = UNITS.length() - 1;
    while (seconds % UNIT_SECONDS[unit] != 0) {
      unit--;
    }
    return seconds / UNIT_SECONDS[unit] + UNITS.substring(unit, unit + 1);
  }
}
