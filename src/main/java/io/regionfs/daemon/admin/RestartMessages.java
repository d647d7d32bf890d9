package io.regionfs.daemon.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@code regionfs restart}. */
public final class RestartMessages {
  private RestartMessages() {}

  /**
   * How a node runs.
   *
   * @param commandLine the arguments that give a node the same options
   * @param planned how many planned restarts the mount has had
   */
  public record Running(List<String> commandLine, String version, long planned) {}

  /**
   * There is no reply if the node hands over its mount: it ends.
   *
   * @param program the words that start the installed RegionFS
   * @param commandLine of the new process
   * @param javaOptions for REGIONFS_JAVA_OPTS; null: as before
   * @param release of the new process, as a number of {@code ClusterVersion}
   */
  public record Restart(
      List<String> program, List<String> commandLine, @Nullable String javaOptions, int release) {}

  /** As {@link Restart}, for a successor that the caller has started, and that is ready. */
  public record HandOver(long successor, int release) {}
}
