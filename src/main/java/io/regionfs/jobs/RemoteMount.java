package io.regionfs.jobs;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.util.List;

/** A filesystem that is not mounted on this host. Commands for it run on one of its hosts. */
public interface RemoteMount {
  /** Those on which a command may run, to be tried in this order. */
  List<String> hosts() throws IOException;

  /** How a command is connected to this process. */
  enum Input {
    /** It shares the terminal. */
    TERMINAL,
    /** It reads what this process writes. */
    PIPE,
    /**
     * It gets no stdin, and ends when the pipe is closed. Without a terminal, ssh passes on neither
     * a signal nor its own end.
     */
    LIFELINE
  }

  /**
   * @param arguments of a command of RegionFS
   * @param addsMount whether the mount point is to be appended to them
   */
  ProcessBuilder commandOn(String host, List<String> arguments, boolean addsMount, Input input)
      throws IOException;

  /** For a command that has found the mount on none of the hosts. */
  CommandException noAnswer();

  /** Whether the filesystem is known to be gone for good. */
  default boolean hasEnded() throws InterruptedException {
    return false;
  }

  /** Runs a command with this process's output, and returns its exit code. */
  default int run(List<String> arguments, boolean addsMount)
      throws IOException, InterruptedException {
    // The exit codes of the script on a host without a node, and of an ssh that has failed.
    List<Integer> notThere = List.of(254, 255);
    boolean terminal = Processes.isInputTerminal() && Processes.isOutputTerminal();
    for (String host : hosts()) {
      ProcessBuilder builder =
          commandOn(host, arguments, addsMount, terminal ? Input.TERMINAL : Input.LIFELINE)
              .inheritIO();
      Process process =
          (terminal ? builder : builder.redirectInput(ProcessBuilder.Redirect.PIPE)).start();
      Runtime.getRuntime().addShutdownHook(new Thread(process::destroy, "hang-up"));
      if (!notThere.contains(process.waitFor())) {
        return process.exitValue();
      }
    }
    throw noAnswer();
  }
}
