package io.regionfs.daemon;

import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.ManualDeployment;
import java.util.ArrayList;
import java.util.List;

/**
 * How a node's process was started. The processes that follow it are started in the same way.
 *
 * @param program the words that start RegionFS
 * @param inBackground whether it logs to a file, and nobody waits for its end
 * @param waiter the process that stands for the mount in the foreground; 0: there is none
 */
public record LaunchSpec(
    List<String> program, boolean inBackground, long waiter, Deployment deployment) {
  /** Hidden options of {@code regionfs mount}. Other releases start this one with them. */
  public static final String IN_BACKGROUND = "--in-background";

  public static final String WAITER = "--waiter";
  public static final String AFTER_CRASH = "--after-crash";

  /** Its value is the version of the records that the running node will leave. */
  public static final String AFTER_HANDOVER = "--after-handover";

  /** A word of the command line of a replica that starts in the node's process. Can be repeated. */
  public static final String REPLICA_WORD = "--replica-word";

  /** The metadata service starts at the same time, on a host that may be slower. */
  public static final String AWAIT_SERVICE = "--await-service";

  /** The line that a successor prints when it is ready to take over. */
  static final String WARM = "warm";

  /** The beginning of the line that a process in the background prints if it cannot start. */
  public static final String FAILED = "failed ";

  public static final String LOG_FILE = "regionfs.log";

  /** For a node that serves no mount, or only to make a {@link #command}. */
  public LaunchSpec(List<String> program, boolean inBackground, long waiter) {
    this(program, inBackground, waiter, new ManualDeployment(null));
  }

  /**
   * The command that starts a node.
   *
   * @param commandLine as {@link NodeOptions#commandLine}
   */
  public List<String> command(List<String> commandLine, String... hiddenOptions) {
    List<String> command = new ArrayList<>(program);
    command.add(commandLine.get(0));
    command.addAll(
        inBackground
            ? List.of(IN_BACKGROUND)
            : List.of("--foreground", WAITER, Long.toString(waiter)));
    command.addAll(List.of(hiddenOptions));
    command.addAll(commandLine.subList(1, commandLine.size()));
    return command;
  }
}
