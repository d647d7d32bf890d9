package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The first two numbers of a release of Linux. */
public record KernelRelease(int major, int minor) {
  private static final Pattern NUMBERS = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");

  /**
   * The running kernel's.
   *
   * @param root the directory to use as / (tests have their own)
   */
  public static Optional<KernelRelease> of(Path root) {
    try {
      return parse(Files.readString(root.resolve("proc/sys/kernel/osrelease")));
    } catch (IOException e) {
      return parse(System.getProperty("os.version", "")); // a sandbox may hide /proc/sys
    }
  }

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

  @Override
  public String toString() {
    return major + "." + minor;
  }

  public boolean isAtLeast(int otherMajor, int otherMinor) {
    return major > otherMajor || (major == otherMajor && minor >= otherMinor);
  }
}
