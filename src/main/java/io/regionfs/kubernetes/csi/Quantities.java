package io.regionfs.kubernetes.csi;

import csi.v1.Csi.CapacityRange;
import io.grpc.Status;
import io.regionfs.base.model.Block;
import java.math.BigDecimal;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Sizes as Kubernetes writes them. Unlike on the command line, 1G is a power of 1000. */
final class Quantities {
  private static final Pattern QUANTITY =
      Pattern.compile(
          "(\\d{1,19}(?:\\.\\d{0,9})?|\\.\\d{1,9})(?:([KMGTP])i|([kMGTP])|[eE]\\+?(\\d{1,2}))?");
  private static final String UNITS = "KMGTP";
  private static final long MOST = 1L << 60;

  private Quantities() {}

  static long bytes(String text) {
    Matcher parts = QUANTITY.matcher(text);
    if (!parts.matches()) {
      throw new IllegalArgumentException("'" + text + "' is not a size such as 512Mi or 2G");
    }
    int exponent =
        parts.group(4) == null ? 3 * power(parts.group(3)) : Integer.parseInt(parts.group(4));
    BigDecimal bytes =
        new BigDecimal(parts.group(1))
            .scaleByPowerOfTen(exponent)
            .multiply(BigDecimal.valueOf(1L << (10 * power(parts.group(2)))));
    return inPages(bytes.min(BigDecimal.valueOf(Long.MAX_VALUE)).longValue());
  }

  private static int power(@Nullable String unit) {
    return unit == null ? 0 : UNITS.indexOf(unit.toUpperCase(Locale.ROOT)) + 1;
  }

  /** Rounds up, because a quota counts whole pages. */
  static long inPages(long bytes) {
    if (bytes <= 0 || bytes > MOST) {
      throw new IllegalArgumentException("a volume's size must be between 1 byte and 1Ei");
    }
    return (bytes + Block.BYTES - 1) / Block.BYTES * Block.BYTES;
  }

  /** The least size in the range, or else the greatest, or else the usual one. */
  static long within(CapacityRange range, long usual) {
    long limit = range.getLimitBytes();
    long bytes =
        inPages(
            range.getRequiredBytes() != 0
                ? range.getRequiredBytes()
                : limit != 0 ? limit / Block.BYTES * Block.BYTES : usual);
    if (limit != 0 && bytes > limit) {
      throw CsiCallRunner.refusal(
          Status.OUT_OF_RANGE, "a volume has whole pages, so the limit must be at least " + bytes);
    }
    return bytes;
  }
}
