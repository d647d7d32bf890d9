package io.regionfs.jobs.agent;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Asks Slurm's own commands. */
public final class Slurm {
  /** Half of the time that Slurm usually leaves between SIGTERM and SIGKILL. */
  private static final Duration PATIENCE = Duration.ofSeconds(15);

  /** From 22.05 on, a step with --overlap shares memory and GPUs, and not only processors. */
  private static final int OLDEST = 2205;

  private static final int EXTERNAL_LAUNCHER = 2311;

  private static final Pattern VERSION = Pattern.compile("(\\d{2})\\.(\\d{2})\\.");

  private static final Duration USUAL_KILL_WAIT = Duration.ofSeconds(30);
  private static final Pattern KILL_WAIT = Pattern.compile("(?m)^KillWait += (\\d{1,9}) ");
  private static final Pattern STEP =
      Pattern.compile("(?m)^StepId=(\\S+) .* SrunHost:Pid=([^.:\\s]+)[^:\\s]*:(\\d{1,9})\\b");

  /** What srun says of itself, asked once; empty: nothing. */
  private static final class Version {
    static final String TEXT = read();

    private static String read() {
      try {
        return ask("srun", "--version").orElse("");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return "";
      }
    }
  }

  private Slurm() {}

  /**
   * The options of srun for a step that keeps no other step waiting. An srun without a number of
   * tasks wants hosts without steps, and only those of an external launcher do not count.
   */
  public static List<String> sharingOptions() {
    return sharingOptions(Version.TEXT);
  }

  static List<String> sharingOptions(String version) {
    return number(version).orElse(0) >= EXTERNAL_LAUNCHER
        ? List.of("--overlap", "--external-launcher")
        : List.of("--overlap", "--whole");
  }

  private static Optional<Integer> number(String version) {
    return VERSION
        .matcher(version)
        .results()
        .findFirst()
        .map(found -> Integer.valueOf(found.group(1) + found.group(2)));
  }

  /** The job in which this process runs; empty: none. */
  public static String ownJob() {
    return System.getenv().getOrDefault("SLURM_JOB_ID", "");
  }

  /**
   * The values of one of Slurm's variables for the components of a heterogeneous job, or its one
   * value for another job. Empty outside a job.
   */
  public static List<String> ofComponents(String name, Map<String, String> environment) {
    // A job that was submitted in a heterogeneous one has inherited that one's variables.
    List<String> ids = ofGroups("SLURM_JOB_ID", environment);
    List<String> values =
        ids.contains(environment.getOrDefault("SLURM_JOB_ID", ""))
            ? ofGroups(name, environment)
            : List.of();
    return values.isEmpty()
        ? Stream.ofNullable(environment.get(name)).filter(value -> !value.isEmpty()).toList()
        : values;
  }

  private static List<String> ofGroups(String name, Map<String, String> environment) {
    String size = environment.getOrDefault("SLURM_HET_SIZE", "");
    return IntStream.range(0, size.matches("\\d{1,4}") ? Integer.parseInt(size) : 0)
        .mapToObj(group -> environment.getOrDefault(name + "_HET_GROUP_" + group, ""))
        .takeWhile(value -> !value.isEmpty())
        .toList();
  }

  /** How often this process's job has been requeued. The job keeps its number then. */
  static int restarts() {
    String count = System.getenv().getOrDefault("SLURM_RESTART_COUNT", "");
    return count.matches("\\d{1,9}") ? Integer.parseInt(count) : 0;
  }

  /** The time between SIGTERM and SIGKILL at the end of a job. */
  public static Duration killWait() throws InterruptedException {
    return killWait(ask("scontrol", "show", "config").orElse(""));
  }

  static Duration killWait(String configuration) {
    Matcher found = KILL_WAIT.matcher(configuration);
    return found.find() ? Duration.ofSeconds(Long.parseLong(found.group(1))) : USUAL_KILL_WAIT;
  }

  /** The steps that were started on this host, by the process ids of their sruns. */
  public static Map<Long, List<String>> stepsBySrun() throws InterruptedException {
    List<String> jobs = ofComponents("SLURM_JOB_ID", System.getenv());
    StringBuilder steps = new StringBuilder();
    // Outside a job, each srun makes its own.
    for (String job : jobs.isEmpty() ? List.of("") : jobs) {
      steps.append(ask(("scontrol --oneliner show step " + job).strip().split(" ", -1)).orElse(""));
    }
    try {
      return stepsBySrun(steps.toString(), Addresses.hostName());
    } catch (IOException e) {
      return Map.of(); // as without an answer
    }
  }

  static Map<Long, List<String>> stepsBySrun(String steps, String host) {
    return STEP.matcher(steps)
        .results()
        .filter(step -> (host + ".").startsWith(step.group(2) + "."))
        .collect(
            Collectors.groupingBy(
                step -> Long.valueOf(step.group(3)),
                Collectors.mapping(step -> step.group(1), Collectors.toList())));
  }

  /** Sends SIGTERM to the tasks of these steps. Returns whether Slurm has accepted that. */
  public static boolean warn(List<String> steps) throws InterruptedException {
    return ask(warning(steps).toArray(String[]::new)).isPresent();
  }

  /**
   * scancel refuses the components of a heterogeneous step, such as 1.2+0. Only the controller
   * finds all of them by the step's own id.
   */
  static List<String> warning(List<String> steps) {
    return Stream.concat(
            Stream.of("scancel", "--ctld", "--signal=TERM"),
            steps.stream().map(step -> step.replaceFirst("\\+\\d+$", "")).distinct())
        .toList();
  }

  /**
   * Requeues this process's job, unless it is ending: that would revive a cancelled job.
   *
   * @return whether it was requeued
   * @throws CommandException if Slurm refuses or does not answer
   */
  public static boolean requeue() throws InterruptedException {
    Optional<String> states = states(ownJob());
    if (states.isPresent() && !goesOn(ownJob(), states.get())) {
      return false;
    }
    // The number of an array's last job would requeue the whole array.
    String task = System.getenv("SLURM_ARRAY_TASK_ID");
    String id = task == null ? ownJob() : System.getenv("SLURM_ARRAY_JOB_ID") + "_" + task;
    if (states.isEmpty() || ask("scontrol", "requeue", id).isEmpty()) {
      throw new CommandException(
          "Slurm has not requeued job " + id + ": submit it again, with sbatch --requeue");
    }
    return true;
  }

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
  public static boolean ends(String job) throws InterruptedException {
    return states(job).map(states -> !goesOn(job, states)).orElse(false);
  }

  /** Whether a job of this user has left the queue. Without an answer it has not. */
  static boolean hasEnded(String job) throws InterruptedException {
    return ask("squeue", "--noheader", "--all", "--me", "--format=%A")
        .filter(jobs -> jobs.lines().map(String::strip).noneMatch(job::equals))
        .isPresent();
  }

  private static Optional<String> states(String job) throws InterruptedException {
    return ask("squeue", "--noheader", "--states=all", "--jobs=" + job, "--format=%A %T");
  }

  /** The number of an array's last job lists the whole array. */
  static boolean goesOn(String job, String states) {
    return states
        .lines()
        .anyMatch(line ->
            line.strip()
                .matches(Pattern.quote(job) + " (RUNNING|SUSPENDED|STOPPED|SIGNALING|RESIZING)"));
  }

  /** A warning if this Slurm is too old; otherwise empty. */
  public static Optional<String> versionWarning() {
    return versionWarning(Version.TEXT);
  }

  static Optional<String> versionWarning(String version) {
    return number(version).orElse(OLDEST) < OLDEST
        ? Optional.of(
            "%s is older than 22.05, so your own steps may wait for ever for the memory or the GPUs of the agents' steps: give --ssh"
                .formatted(version.strip()))
        : Optional.empty();
  }

  /** Empty if the command fails. */
  private static Optional<String> ask(String... command) throws InterruptedException {
    return ask(new ProcessBuilder(ignoringSigterm(List.of(command))));
  }

  /** The output of a command of Slurm; empty if it fails, or takes too long. */
  public static Optional<String> ask(ProcessBuilder builder) throws InterruptedException {
    builder.redirectInput(new File("/dev/null")).redirectError(ProcessBuilder.Redirect.DISCARD);
    // These variables are filters.
    builder.environment().keySet().removeIf(name -> name.matches("(SQUEUE|SCANCEL)_.*"));
    try {
      Process process = builder.start();
      try {
        // The output may exceed the pipe.
        FutureTask<Optional<String>> answer =
            new FutureTask<>(() -> {
              String text =
                  new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
              return process.waitFor() == 0 ? Optional.of(text) : Optional.empty();
            });
        DaemonThreads.start(answer, "slurm");
        return answer.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      } finally {
        process.destroyForcibly();
      }
    } catch (IOException | ExecutionException | TimeoutException e) {
      return Optional.empty();
    }
  }
}
