package io.regionfs.metadata.client;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long a client waits for the service.
 *
 * @param attempt how long one attempt may take before it is repeated
 * @param giveUpAfter how long a call may take with all its attempts; null: without limit
 */
public record MetadataClientOptions(Duration attempt, @Nullable Duration giveUpAfter) {
  public static final MetadataClientOptions PATIENT =
      new MetadataClientOptions(Duration.ofSeconds(5), null);

  public MetadataClientOptions {
    if (attempt.isNegative() || attempt.isZero()) {
      throw new IllegalArgumentException("attempt must be longer than nothing: " + attempt);
    }
    if (giveUpAfter != null && giveUpAfter.isNegative()) {
      throw new IllegalArgumentException("giveUpAfter must not be negative: " + giveUpAfter);
    }
  }
}
