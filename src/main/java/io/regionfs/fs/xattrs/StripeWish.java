package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.UserInput;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A value of the attribute {@code regionfs.stripe}, such as {@code 4} or {@code 4x1M}.
 *
 * @param hosts over which the bytes are spread
 * @param bytes the length of a stripe
 */
record StripeWish(int hosts, long bytes) {
  private static final Pattern TYPED = Pattern.compile("(\\d{1,3})\\h*[xX×](.+)");

  /** What a directory stores. Every version reads it. */
  private static final Pattern FORM = Pattern.compile("(\\d{1,3})(?:x(\\d{1,4})([KMG]))?");

  private static final int MOST_HOSTS = 100;
  private static final long LEAST_BYTES = 64 << 10;
  private static final long MOST_BYTES = 1 << 30;

  /**
   * A program that reads or writes 1 MiB, the most that the kernel passes on at a time, then uses
   * up to four hosts at the same time.
   */
  private static final long USUAL_BYTES = 256 << 10;

  /** The same with two hosts. Longer stripes are faster. */
  private static final long USUAL_BYTES_OF_TWO = 512 << 10;

  /**
   * The value that a directory stores for what a user has typed, whose length may be any size.
   * EINVAL if it is no possible wish.
   */
  static String stored(String typed) {
    String text = UserInput.strip(typed);
    Matcher parts = TYPED.matcher(text);
    if (!FORM.matcher(text).matches() && parts.matches()) {
      try {
        text = parts.group(1) + "x" + withUnit(UserInput.size(parts.group(2)));
      } catch (IllegalArgumentException e) {
        throw refusal(text);
      }
    }
    var _ = of(text);
    return text;
  }

  private static String withUnit(long bytes) {
    int power = Math.min(Long.numberOfTrailingZeros(bytes) / 10, 3);
    return (bytes >> (10 * power)) + (power == 0 ? "" : "KMG".substring(power - 1, power));
  }

  /** Reads a stored value. EINVAL for another text. */
  static StripeWish of(String text) {
    Matcher parts = FORM.matcher(text);
    if (parts.matches()) {
      int hosts = Integer.parseInt(parts.group(1));
      long bytes = hosts == 2 ? USUAL_BYTES_OF_TWO : USUAL_BYTES;
      if (parts.group(2) != null) {
        int shift = 10 * (1 + "KMG".indexOf(parts.group(3)));
        bytes = Long.parseLong(parts.group(2)) << shift;
      }
      boolean possible =
          hosts >= 2
              && hosts <= MOST_HOSTS
              && bytes >= LEAST_BYTES
              && bytes <= MOST_BYTES
              && bytes % LEAST_BYTES == 0;
      if (possible) {
        return new StripeWish(hosts, bytes);
      }
    }
    throw refusal(text);
  }

  private static FsException refusal(String text) {
    return new FsException(
        Errno.EINVAL,
        "'"
            + text
            + "' is not a number of hosts from 2 to 100, and a length: 4, or 4x1M."
            + " The length is a multiple of 64K, from 10M on of 1M, and at most 1G");
  }
}
