package io.regionfs.jobs;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.agent.Slurm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The filesystem of one of this user's running Slurm jobs, as a login host finds it: the steps of
 * its agents have our name. A command runs as a further step of that job.
 */
public final class JobMount implements RemoteMount {
  /** Each attempt is a step. The second host stands in for one that has lost its mount. */
  private static final int HOSTS_OF_A_JOB = 2;

  /** Up to so many jobs are searched for a path. */
  private static final int MOST_SEARCHED = 4;

  /** A host of a job, by the name that {@link #hosts} gives it. */
  private final Map<String, Launcher.Job> places = new LinkedHashMap<>();

  private final List<String> jobs;
  private final String wanted;

  private JobMount(Map<String, List<String>> hostsByJob, String wanted) {
    this.jobs = List.copyOf(hostsByJob.keySet());
    this.wanted = wanted;
    hostsByJob.forEach((job, hosts) ->
        hosts.stream()
            .limit(HOSTS_OF_A_JOB)
            .forEach(host ->
                places.put(job + "/" + host, new Launcher.Job(job, List.of(List.of(host))))));
  }

  /**
   * Empty if this host has the mount, or if no job has one. $SLURM_JOB_ID chooses a job, and
   * otherwise the working directory.
   *
   * @param paths absolute and normalized; the first one counts
   * @throws CommandException if there are several jobs to choose from
   */
  public static Optional<JobMount> of(List<Path> paths, String command)
      throws IOException, InterruptedException {
    MountTable mounts = MountTable.now();
    if (RemoteCluster.isMountedHere(paths)
        || RemoteCluster.isMountedHere(
            paths.stream().map(path -> DefaultDirectories.mountPoint(path, mounts)).toList())) {
      return Optional.empty();
    }
    Map<String, List<String>> jobs = running();
    String chosen = Slurm.ownJob();
    if (!chosen.isEmpty()) {
      jobs.keySet().retainAll(List.of(chosen));
    }
    for (String job : List.copyOf(jobs.keySet())) {
      for (String host : jobs.getOrDefault(job, List.of())) {
        if (Launcher.isThisHost(host)) {
          jobs.remove(job); // what has become of its mount is known here
        }
      }
    }
    if (jobs.size() > 1 && paths.isEmpty()) {
      Set<String> here = runningIn(Path.of("").toAbsolutePath());
      if (!Collections.disjoint(jobs.keySet(), here)) {
        jobs.keySet().retainAll(here);
      }
    }
    if (jobs.size() > (paths.isEmpty() ? 1 : MOST_SEARCHED)) {
      throw new CommandException(
          "your jobs %s have a filesystem, choose one: SLURM_JOB_ID=%s %s"
              .formatted(
                  Reporter.some(jobs.keySet()),
                  jobs.keySet().iterator().next(),
                  CommandHints.command((Object[]) command.split(" ", -1))));
    }
    return jobs.isEmpty()
        ? Optional.empty()
        : Optional.of(new JobMount(jobs, paths.isEmpty() ? "" : paths.get(0).toString()));
  }

  private static Map<String, List<String>> running() throws InterruptedException {
    String steps = squeue("--steps", "--format=%i %N %j");
    return steps.contains(" " + Launcher.STEP_NAME)
        ? hostsByJob(steps, squeue("--states=RUNNING", "--format=%i %A"))
        : new HashMap<>();
  }

  /** The jobs that have this working directory, which is usually where they were submitted. */
  private static Set<String> runningIn(Path directory) throws InterruptedException {
    return squeue("--states=RUNNING", "--format=%A %Z")
        .lines()
        .map(line -> line.split(" ", 2))
        .filter(words ->
            words.length == 2 && DefaultDirectories.resolved(Path.of(words[1])).equals(directory))
        .map(words -> words[0])
        .collect(Collectors.toSet());
  }

  /** Empty without Slurm. */
  private static String squeue(String... options) throws InterruptedException {
    List<String> words = new ArrayList<>(List.of("squeue", "--noheader", "--all", "--me"));
    words.addAll(List.of(options));
    return Slurm.ask(new ProcessBuilder(words)).orElse("");
  }

  /**
   * The first component of a heterogeneous job stands for all.
   *
   * @param steps lines of a step's id, its hosts and its name
   * @param numbers lines of a job's id, such as 7_1 in an array, and the number that srun takes
   */
  static Map<String, List<String>> hostsByJob(String steps, String numbers) {
    Map<String, String> numberOf = new HashMap<>();
    numbers
        .lines()
        .map(line -> line.strip().split(" ", -1))
        .filter(words -> words.length == 2 && !words[0].matches(".*\\+[1-9]\\d*"))
        .forEach(words -> numberOf.put(words[0], words[1]));
    Map<String, List<String>> jobs = new LinkedHashMap<>();
    for (String line : steps.lines().toList()) {
      String[] words = line.strip().split(" ", 3);
      String id = words[0].replaceFirst("\\..*", "");
      String job = numberOf.containsValue(id) ? id : numberOf.get(id);
      if (job != null && words.length == 3 && words[2].equals(Launcher.STEP_NAME)) {
        List<String> hosts = jobs.computeIfAbsent(job, any -> new ArrayList<>());
        HostList.parse(words[1]).stream().filter(host -> !hosts.contains(host)).forEach(hosts::add);
      }
    }
    return jobs;
  }

  @Override
  public List<String> hosts() {
    return List.copyOf(places.keySet());
  }

  @Override
  public ProcessBuilder commandOn(
      String place, List<String> arguments, boolean addsMount, Input input) throws IOException {
    Launcher.Job job = Objects.requireNonNull(places.get(place));
    String script =
        AgentScript.ofCommandInJob(
            job.id(), addsMount ? "" : wanted, arguments, input == Input.LIFELINE);
    ProcessBuilder builder =
        new Launcher(job, null, false)
            .scriptOn(job.hosts().get(0), script, input == Input.TERMINAL);
    // Outside its job, srun does not know that the job has GPUs, which a step would ask for again.
    builder.environment().putAll(Map.of("SLURM_JOB_ID", job.id(), "SLURM_GRES", "none"));
    return builder;
  }

  /** A controller that does not answer says nothing about the jobs. */
  @Override
  public boolean hasEnded() throws InterruptedException {
    String states = "--states=RUNNING,SUSPENDED,STOPPED";
    return Slurm.ask(
            new ProcessBuilder("squeue", "--noheader", "--all", "--me", states, "--format=%A"))
        .filter(numbers -> numbers.lines().map(String::strip).noneMatch(jobs::contains))
        .isPresent();
  }

  @Override
  public CommandException noAnswer() {
    String names = (jobs.size() == 1 ? "job " : "jobs ") + String.join(", ", jobs);
    return new CommandException(
        wanted.isEmpty()
            ? "your %s has no mount: it is starting or ending, see its output".formatted(names)
            : "%s is in no RegionFS of this host or of your %s".formatted(wanted, names));
  }
}
