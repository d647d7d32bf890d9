package io.regionfs.fs;

import java.time.Duration;

/**
 * The pause between two updates of a mapped file that hosts share. It grows with the work, so that
 * the updates take about a tenth of the time of a program with a large mapping.
 */
final class PagePauses {
  static final Duration SHORTEST = Duration.ofMillis(20);
  static final Duration LONGEST = Duration.ofSeconds(2);

  /** By then the kernel writes changed pages back by itself. */
  private static final Duration LONGEST_AFTER_TRANSFER = Duration.ofSeconds(30);

  private static final int PAUSE_PER_WORK = 9;
  private static final long NANOS_PER_FILE = 1_000_000;

  private PagePauses() {}

  /**
   * @param workNanos what the last update has cost
   * @param files how many files are being updated
   */
  static Duration after(long workNanos, int files) {
    return after(workNanos, files, LONGEST);
  }

  /** The same after a write-back to another host, which keeps to its tenth even if it is long. */
  static Duration afterTransfer(long workNanos, int files) {
    return after(workNanos, files, LONGEST_AFTER_TRANSFER);
  }

  private static Duration after(long workNanos, int files, Duration longest) {
    long nanos = Math.max(PAUSE_PER_WORK * workNanos, files * NANOS_PER_FILE);
    return Duration.ofNanos(Math.max(SHORTEST.toNanos(), Math.min(longest.toNanos(), nanos)));
  }
}
