package io.regionfs.temporary.agent;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.admin.CommandException;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/**
 * An agent's processes of {@code persist --assist}. Each ends with its stdin, and so with the
 * agent. Thread-safe.
 */
public final class CopierProcesses {
  private static final String READY = "Assisting ";
  private static final long END_SECONDS = 2;

  private final List<Process> processes = new CopyOnWriteArrayList<>();

  /**
   * @param pairs a directory and its target for each process
   * @param variables may have the user's keys, so they are in no command line or file
   */
  public record Wanted(
      List<List<String>> pairs, List<String> options, Map<String, String> variables) {}

  CopierProcesses() {}

  /** Returns when all take orders. */
  void start(Wanted wanted) throws IOException {
    for (List<String> pair : wanted.pairs) {
      List<String> words =
          new ArrayList<>(
              List.of(
                  System.getProperty("regionfs.launcher"),
                  "persist",
                  "--assist",
                  "--until-end-of-input"));
      words.addAll(wanted.options);
      words.addAll(pair);
      ProcessBuilder builder = new ProcessBuilder(words).redirectErrorStream(true);
      builder.environment().putAll(wanted.variables);
      Process process = builder.start();
      processes.add(process);
      awaitReady(process);
    }
  }

  /** Later output is dropped: the pass reports a copier that fails. */
  private static void awaitReady(Process process) throws IOException {
    try (BufferedReader output = process.inputReader(UTF_8)) {
      String last = "";
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        if (line.startsWith(READY)) {
          return;
        }
        last = line;
      }
      throw new CommandException(
          "warning: its files will be copied through the host of 'run': " + last);
    }
  }

  void kill() {
    processes.forEach(Process::destroyForcibly);
  }

  void end() throws IOException, InterruptedException {
    for (Process process : processes) {
      process.getOutputStream().close();
      if (!process.waitFor(END_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    }
  }
}
