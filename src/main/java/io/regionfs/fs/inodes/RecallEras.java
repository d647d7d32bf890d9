package io.regionfs.fs.inodes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Numbers the periods in which this node has missed no recall ({@link Metadata#recallEra}). What it
 * has learnt in one period stays true until a recall, or until the next period. Thread-safe.
 */
final class RecallEras {
  /** No recall reaches this node now. */
  static final long NONE = 0;

  /** A node that was only paused has its cache lease again by then. */
  private static final Duration PATIENCE = Duration.ofSeconds(1);

  private static final Duration PAUSE = Duration.ofMillis(5);

  private final Environment environment;
  private final Metadata metadata;
  private final AtomicReference<Gap> lastGap = new AtomicReference<>(new Gap(NONE, 0));

  /**
   * @param awaitedUntil by {@link Environment#nanos}
   */
  private record Gap(long number, long awaitedUntil) {}

  RecallEras(Environment environment, Metadata metadata) {
    this.environment = environment;
    this.metadata = metadata;
  }

  /** Does not wait. */
  long current() {
    return Math.max(NONE, metadata.recallEra());
  }

  /** Waits a moment for the next period, but only once in each gap between two. EINTR. */
  long awaitBriefly() {
    long era = metadata.recallEra();
    if (era >= NONE) {
      return era;
    }
    Gap first = new Gap(era, environment.nanos() + PATIENCE.toNanos());
    Gap gap = lastGap.updateAndGet(last -> last.number == era ? last : first);
    while (current() == NONE && gap.awaitedUntil - environment.nanos() > 0) {
      environment.sleep(PAUSE, e -> new FsException(Errno.EINTR, "interrupted without a lease", e));
    }
    return current();
  }
}
