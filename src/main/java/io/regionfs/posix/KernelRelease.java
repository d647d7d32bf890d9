package io.regionfs.posix;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The first two numbers of a release of Linux. */
public record KernelRelease(int major, int minor) {
  private static final Pattern NUMBERS = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");

  /**
   * @param release such as 6.1.0-13-amd64
   */
  public static Optional<KernelRelease> parse(String release) {
    Matcher numbers = NUMBERS.matcher(release);
    return numbers.lookingAt()
        ? Optional.of(
            new KernelRelease(
                Integer.parseInt(numbers.group(1)), Integer.parseInt(numbers.group(2))))
        : Optional.empty();
  }

  public boolean isAtLeast(int otherMajor, int otherMinor) {
    return major > otherMajor || (major == otherMajor && minor >= otherMinor);
  }
}
