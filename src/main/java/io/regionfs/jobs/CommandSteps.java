package io.regionfs.jobs;

import io.regionfs.jobs.agent.Slurm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The Slurm steps that a command has started. srun answers SIGTERM by killing its tasks at once, so
 * the signal has to reach them through Slurm.
 */
final class CommandSteps {
  private CommandSteps() {}

  /**
   * Sends SIGTERM to the tasks of each srun among these processes.
   *
   * @return the processes that must not get SIGTERM while those tasks save
   */
  static List<ProcessHandle> warn(List<ProcessHandle> processes, Consumer<String> warnings)
      throws InterruptedException {
    if (sruns(processes).isEmpty()) {
      return List.of();
    }
    Map<Long, List<String>> steps = Slurm.stepsBySrun();
    List<ProcessHandle> sruns =
        processes.stream().filter(process -> steps.containsKey(process.pid())).toList();
    List<String> ids =
        sruns.stream().flatMap(srun -> steps.getOrDefault(srun.pid(), List.of()).stream()).toList();
    if (ids.isEmpty()) {
      warnings.accept("'scontrol show step' lists no step of the command, so no task is warned");
    } else if (!Slurm.warn(ids)) {
      warnings.accept("scancel has not sent SIGTERM to all of the steps " + String.join(", ", ids));
    }
    return withHelpers(sruns, processes);
  }

  /** Each srun among these processes, and the processes that it needs. */
  static List<ProcessHandle> sruns(List<ProcessHandle> processes) {
    return withHelpers(
        processes.stream().filter(process -> CommandTree.nameOf(process).equals("srun")).toList(),
        processes);
  }

  /** Adds their children, and readers of their output such as tee: SIGPIPE kills tasks too. */
  private static List<ProcessHandle> withHelpers(
      List<ProcessHandle> sruns, List<ProcessHandle> processes) {
    List<ProcessHandle> needed = new ArrayList<>(sruns);
    for (int i = 0; i < needed.size(); i++) {
      List<ProcessHandle> children = needed.get(i).children().toList();
      List<String> outputs = pipesOf(needed.get(i), 1, 2);
      for (ProcessHandle other : processes) {
        if (!needed.contains(other)
            && (children.contains(other) || !Collections.disjoint(outputs, pipesOf(other, 0)))) {
          needed.add(other);
        }
      }
    }
    return needed;
  }

  private static List<String> pipesOf(ProcessHandle process, int... descriptors) {
    return Arrays.stream(descriptors)
        .mapToObj(descriptor -> fileOf(process, descriptor))
        .filter(file -> file.startsWith("pipe:"))
        .toList();
  }

  private static String fileOf(ProcessHandle process, int descriptor) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + process.pid(), "fd/" + descriptor))
          .toString();
    } catch (IOException e) {
      return ""; // it is closed, or the process has ended
    }
  }
}
