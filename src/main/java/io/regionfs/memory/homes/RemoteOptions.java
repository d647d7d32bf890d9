package io.regionfs.memory.homes;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long to wait for the homes of regions.
 *
 * @param attempt deadline of one call or transfer; {@link #attemptFor} adds time for its size
 * @param giveUpAfter time without success after which an operation fails with ETIMEDOUT; null: it
 *     waits as long as the metadata service says that the home is alive
 */
public record RemoteOptions(Duration attempt, @Nullable Duration giveUpAfter) {
  /**
   * The rate that deadlines assume for large transfers. It is lower than that of any link worth
   * using.
   */
  private static final long BYTES_PER_MILLI = 32 << 10;

  public RemoteOptions {
    if (attempt.isNegative() || attempt.isZero()) {
      throw new IllegalArgumentException("attempt must be positive: " + attempt);
    }
  }

  public static RemoteOptions defaults() {
    return new RemoteOptions(Duration.ofSeconds(2), null);
  }

  /** The deadline of one attempt that moves or clears this many bytes. */
  public Duration attemptFor(long bytes) {
    return bytes < BYTES_PER_MILLI ? attempt : attempt.plusMillis(bytes / BYTES_PER_MILLI);
  }
}
