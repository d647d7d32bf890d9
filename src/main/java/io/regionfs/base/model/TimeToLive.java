package io.regionfs.base.model;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** How long files stay after they were last written. */
public record TimeToLive(long seconds) {
  private static final Pattern STORED = Pattern.compile("(\\d{1,9})([smhd]?)");
  private static final String UNITS = "smhd";
  private static final long[] UNIT_SECONDS = {1, 60, 3600, 86_400};
  private static final long MOST_SECONDS = 3650 * 86_400;

  /** Empty below 1 s and above ten years. */
  public static Optional<TimeToLive> ofSeconds(long seconds) {
    return seconds < 1 || seconds > MOST_SECONDS
        ? Optional.empty()
        : Optional.of(new TimeToLive(seconds));
  }

  /** Reads what {@link #toString} has written. Empty for other texts. */
  public static Optional<TimeToLive> parse(String stored) {
    Matcher matcher = STORED.matcher(stored);
    return matcher.matches()
        ? ofSeconds(
            Long.parseLong(matcher.group(1)) * UNIT_SECONDS[UNITS.indexOf(matcher.group(2))])
        : Optional.empty();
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
