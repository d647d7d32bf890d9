package io.regionfs.jobs.end;

import java.time.Duration;

/**
 * Slurm ends a job with SIGTERM, and sends SIGKILL after its KillWait. That time is divided, here
 * for the usual 30 s:
 *
 * <pre>
 *  0 s  a pass begins, and the command may save
 * 10 s  another pass, in case the command has saved and does not end
 * 20 s  the command is killed if it still runs; the last pass follows
 * 25 s  each agent removes its host's share, unless run has ended before
 * </pre>
 */
public record KillWait(Duration time) {
  /** Outside a job. */
  public static final KillWait NONE = new KillWait(Duration.ZERO);

  private static final Duration LEAST_CLEANUP = Duration.ofSeconds(3);

  /** How long the mounts may stay after the SIGTERM. */
  public Duration mountTime() {
    long cleanupMillis = Math.max(LEAST_CLEANUP.toMillis(), time.toMillis() / 6);
    return Duration.ofMillis(Math.max(0, time.toMillis() - cleanupMillis));
  }

  Duration commandTime() {
    return mountTime().multipliedBy(4).dividedBy(5);
  }

  Duration secondPassTime() {
    return commandTime().dividedBy(2);
  }
}
