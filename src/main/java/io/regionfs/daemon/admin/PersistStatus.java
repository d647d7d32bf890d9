package io.regionfs.daemon.admin;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A directory that {@code persist --every} or {@code run --persist} saves again and again.
 *
 * @param host where that command runs; empty in a {@link Report}
 * @param directory its path from the root of a mount
 * @param generation the newest; 0: there is none
 * @param time of that generation, in milliseconds since 1970
 * @param state of that generation, such as quiet or partial
 * @param failure why newer changes do not reach the target; null: they do
 */
public record PersistStatus(
    String host,
    String directory,
    String target,
    long generation,
    long time,
    long files,
    long bytes,
    String state,
    @Nullable String failure) {
  /** The command repeats its report so often, also for a node that has restarted. */
  public static final Duration PERIOD = Duration.ofSeconds(15);

  /**
   * The request of {@link ControlCommand#PERSISTING}.
   *
   * @param ended whether the command ends in order, and has told its user the result
   */
  public record Report(PersistStatus persisted, boolean ended) {}
}
