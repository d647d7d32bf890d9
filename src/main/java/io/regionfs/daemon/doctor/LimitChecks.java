package io.regionfs.daemon.doctor;

import io.regionfs.base.model.SizeFormat;
import java.util.List;

/** Checks the resource limits that a node inherits. Source: getrlimit(2). */
record LimitChecks(ExaminedMachine machine) {
  /** The file that holds a region grows in steps of this size. */
  private static final long STEP_BYTES = 64L << 20;

  List<Finding> examine() {
    return List.of(fileSize(), processorTime());
  }

  private long limit(String name) {
    String soft = machine.ofProcess("limits", name);
    return soft.matches("\\d{1,18}") ? Long.parseLong(soft) : Long.MAX_VALUE;
  }

  private Finding fileSize() {
    long bytes = limit("Max file size");
    if (bytes == Long.MAX_VALUE) {
      return Finding.ok("file limit", "none");
    }
    String cure = cure("-f");
    return bytes < STEP_BYTES
        ? Finding.fail(
            "file limit",
            "files may have only %s, and a mount needs %s"
                .formatted(SizeFormat.format(bytes), SizeFormat.format(STEP_BYTES)),
            cure)
        : Finding.warn(
            "file limit",
            "files in the mount can have only " + SizeFormat.format(bytes - bytes % STEP_BYTES),
            cure);
  }

  private Finding processorTime() {
    long seconds = limit("Max cpu time");
    return seconds == Long.MAX_VALUE
        ? Finding.ok("time limit", "none")
        : Finding.warn(
            "time limit",
            "the kernel kills the daemon after " + seconds + " s of CPU time",
            cure("-t"));
  }

  private static String cure(String option) {
    return "remove the limit of 'ulimit %s'; sbatch --propagate=NONE leaves that of the login host behind"
        .formatted(option);
  }
}
