package io.regionfs.memory.homes;

import io.regionfs.base.threads.Environment;
import java.time.Duration;

/**
 * Gives calls more time at a home that is connected, but has lately not answered in time. The
 * changes of a file wait for each other there. A caller that gives up loses its place, so in a
 * queue that is longer than its deadline, it would never have its turn. Safe for use by many
 * threads.
 */
final class AdaptiveTimeout {
  private static final int FACTOR = 4;
  private static final long REMEMBERED_NANOS = Duration.ofSeconds(30).toNanos();

  private final Environment environment;
  private final Duration longer;

  /** By {@link Environment#nanos}. */
  private volatile long busyUntil;

  /** No attempt outlasts the time after which its operation is to fail. */
  AdaptiveTimeout(Environment environment, RemoteOptions options) {
    Duration wanted = options.attempt().multipliedBy(FACTOR);
    Duration most = options.giveUpAfter();
    this.environment = environment;
    this.longer = most == null || wanted.compareTo(most) < 0 ? wanted : options.attempt();
    this.busyUntil = environment.nanos();
  }

  /** A call has missed its deadline, although the connection is open. */
  void onLate() {
    busyUntil = environment.nanos() + REMEMBERED_NANOS;
  }

  Duration extend(Duration deadline) {
    boolean isBusy = environment.nanos() - busyUntil < 0;
    return isBusy && deadline.compareTo(longer) < 0 ? longer : deadline;
  }
}
