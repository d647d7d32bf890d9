package io.regionfs.cli.up.agent;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Asks Slurm's own commands. */
public final class Slurm {
  /** Half of the time that Slurm usually leaves between SIGTERM and SIGKILL. */
  private static final Duration PATIENCE = Duration.ofSeconds(15);

  /** From 22.05 on, a step with --overlap shares memory and GPUs, and not only processors. */
  private static final int OLDEST = 2205;

  private static final Pattern VERSION = Pattern.compile("(\\d{2})\\.(\\d{2})\\.");

  private Slurm() {}

  /** The words that run a program which SIGTERM does not end. */
  public static List<String> ignoringSigterm(List<String> command) {
    List<String> words =
        new ArrayList<>(List.of("/bin/sh", "-c", "trap '' TERM; exec \"$@\"", "sh"));
    words.addAll(command);
    return words;
  }

  /**
   * Whether a SIGTERM is the end of the job, and not a warning. Without an answer it is not: the
   * files are worth more than the memory that may be left behind.
   */
  static boolean ends(String job) throws InterruptedException {
    return ask("squeue", "--noheader", "--states=all", "--jobs=" + job, "--format=%A %T")
        .map(states -> !goesOn(job, states))
        .orElse(false);
  }

  /** The number of an array's last job lists the whole array. */
  static boolean goesOn(String job, String states) {
    return states
        .lines()
        .anyMatch(
            line ->
                line.strip()
                    .matches(
                        Pattern.quote(job) + " (RUNNING|SUSPENDED|STOPPED|SIGNALING|RESIZING)"));
  }

  /** A warning if this Slurm is too old; otherwise empty. */
  public static Optional<String> versionWarning() throws InterruptedException {
    return ask("srun", "--version").flatMap(Slurm::versionWarning);
  }

  static Optional<String> versionWarning(String version) {
    Matcher found = VERSION.matcher(version);
    return found.find() && Integer.parseInt(found.group(1) + found.group(2)) < OLDEST
        ? Optional.of(
            "%s is older than 22.05, so your own steps may wait for ever for the memory or the GPUs of the agents' steps: give --ssh"
                .formatted(version.strip()))
        : Optional.empty();
  }

  /** Empty if the command fails. */
  private static Optional<String> ask(String... command) throws InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(ignoringSigterm(List.of(command)))
            .redirectInput(new File("/dev/null"))
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    builder.environment().keySet().removeIf(name -> name.startsWith("SQUEUE_")); // filters
    try {
      Process process = builder.start();
      try {
        return process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS) && process.exitValue() == 0
            ? Optional.of(
                new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
            : Optional.empty();
      } finally {
        process.destroyForcibly();
      }
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
