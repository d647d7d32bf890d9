package io.regionfs.cli.up;

import io.regionfs.posix.Processes;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The user's command of {@code run}. It has the terminal and the environment of the caller. If
 * {@code run} is killed, a shell notices the end of a pipe and ends the command.
 */
public final class CommandProcess {
  private static final Duration GRACE = Duration.ofSeconds(10);
  private static final String WATCHDOG = "read -r done || exec \"$@\"";

  /** The launcher changes these variables for Java, and passes the caller's under this prefix. */
  private static final String CALLERS = "REGIONFS_CALLER_";

  private CommandProcess() {}

  /**
   * Runs the command. An interrupt ends it, and does not count for what follows.
   *
   * @return its exit code; 128 and the number, if a signal has ended it
   */
  static int run(List<String> command, Map<String, String> variables)
      throws IOException, InterruptedException {
    // The shell says why a command cannot be run, and has the usual exit codes for that.
    List<String> words = new ArrayList<>(List.of("/bin/sh", "-c", "exec \"$@\"", "regionfs run"));
    words.addAll(command);
    ProcessBuilder builder = new ProcessBuilder(words).inheritIO();
    Map<String, String> environment = builder.environment();
    for (String name : List.of("LC_ALL", "LD_LIBRARY_PATH")) {
      String callers = environment.remove(CALLERS + name);
      environment.compute(
          name, (key, own) -> callers == null || callers.isEmpty() ? null : callers);
    }
    environment.putAll(variables);
    Process process = builder.start();
    long start = Processes.startOf(process.pid());
    try (OutputStream alive = watchdog(process.pid(), start).getOutputStream()) {
      try {
        process.waitFor();
      } catch (InterruptedException e) {
        end(process.pid(), start);
      }
      alive.write('\n');
    } catch (IOException e) {
      return process.waitFor(); // a watchdog that is missing is no reason to end the command
    }
    return process.waitFor();
  }

  private static Process watchdog(long pid, long start) throws IOException {
    return new ProcessBuilder(
            "setsid",
            "/bin/sh",
            "-c",
            WATCHDOG,
            "sh",
            "" + AgentScript.launcher(),
            "agent",
            "--end",
            "" + pid,
            "" + start)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.DISCARD)
        .start();
  }

  /**
   * Sends SIGTERM to a process and its descendants, and SIGKILL to those that do not end.
   *
   * @param start see {@link Processes#startOf}
   */
  public static void end(long pid, long start) throws InterruptedException {
    List<ProcessHandle> all = new ArrayList<>();
    ProcessHandle.of(pid)
        .filter(process -> Processes.isRunning(pid, start))
        .ifPresent(
            process -> {
              all.add(process);
              process.descendants().forEach(all::add);
            });
    all.forEach(ProcessHandle::destroy);
    long end = System.nanoTime() + GRACE.toNanos();
    while (System.nanoTime() - end < 0
        && all.stream().anyMatch(process -> Processes.startOf(process.pid()) != 0)) {
      TimeUnit.MILLISECONDS.sleep(20);
    }
    for (ProcessHandle process : all.stream().filter(ProcessHandle::isAlive).toList()) {
      List<ProcessHandle> younger = process.descendants().toList();
      process.destroyForcibly();
      younger.forEach(ProcessHandle::destroyForcibly);
    }
  }
}
