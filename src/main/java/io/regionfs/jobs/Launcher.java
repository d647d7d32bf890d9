package io.regionfs.jobs;

import io.regionfs.base.posix.SearchPaths;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.client.Addresses;
import io.regionfs.jobs.agent.Slurm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Starts {@code sh} on a host: by srun on the hosts of a Slurm job, directly on this host, and
 * otherwise by ssh. The remote command is that one word, so the user's login shell does not matter.
 *
 * @param sshConfig null: the user's usual configuration
 * @param leavesStep whether this host needs ssh too. Slurm ends all that a step has started itself
 */
public record Launcher(Job job, @Nullable String sshConfig, boolean leavesStep) {
  /** Of our steps in a Slurm job. */
  static final String STEP_NAME = "regionfs";

  /**
   * Options of srun that are meant for the user's own steps, describe the whole job, or are left
   * from the job in which this one was submitted.
   */
  private static final Pattern NOT_INHERITED =
      Pattern.compile(
          "SLURM_(LABELIO|UNBUFFEREDIO|STD(IN|OUT|ERR)MODE|HOSTFILE|DISTRIBUTION|EXACT|EXCLUSIVE|HINT"
              + "|NPROCS|NTASKS.*|GPUS?(_.*)?|(STEP_)?GRES.*|TRES_.*|.*_PER_(GPU|TASK)|THREADS.*|MEM_.*"
              + "|TIMELIMIT|BCAST|CONTAINER)(_HET_GROUP_\\d+)?|SRUN_(CPUS_PER_TASK|CONTAINER.*|INPUT|OUTPUT|ERROR)");

  /**
   * A Slurm job.
   *
   * @param components the hosts of each component of a heterogeneous job; other jobs have one
   */
  public record Job(String id, List<List<String>> components) {
    static final Job NONE = new Job("", List.of());

    /** The job in which this process runs. */
    static Job of(Map<String, String> environment) {
      String id = environment.getOrDefault("SLURM_JOB_ID", "");
      List<String> lists = Slurm.ofComponents("SLURM_JOB_NODELIST", environment);
      return id.isEmpty() || lists.isEmpty()
          ? NONE
          : new Job(id, lists.stream().map(HostList::parse).toList());
    }

    public List<String> hosts() {
      return components.stream().flatMap(List::stream).distinct().toList();
    }

    /** The options of srun for a step on one of the hosts. */
    List<String> placement(String host) {
      int component = (int) components.stream().takeWhile(hosts -> !hosts.contains(host)).count();
      return component == 0
          ? List.of("--nodelist=" + host)
          : List.of("--nodelist=" + host, "--het-group=" + component);
    }
  }

  /** The job with which the agent on this host ends; empty: none. */
  String jobOf(String host) {
    return job.components.stream().anyMatch(hosts -> hosts.contains(host)) ? job.id : "";
  }

  /** Whether this process is part of a step of a Slurm job. */
  static boolean isInStep() {
    return System.getenv("SLURMD_NODENAME") != null;
  }

  public static boolean isThisHost(String host) throws IOException {
    String own = Addresses.hostName();
    return host.equals("localhost") || host.equals(own) || own.startsWith(host + ".");
  }

  boolean usesSsh(String host) throws IOException {
    return jobOf(host).isEmpty() && (leavesStep || !isThisHost(host));
  }

  /** A session of its own keeps Ctrl-C from breaking the connection before the hosts are told. */
  ProcessBuilder shellOn(String host, String mountPoint) throws IOException {
    List<String> words = new ArrayList<>(List.of("setsid"));
    words.addAll(wayTo(host, false));
    words.add("/bin/sh");
    ProcessBuilder builder = builder(words);
    SearchPaths.keepOutOf(Path.of(mountPoint), builder.environment());
    return builder;
  }

  /** Leaves stdin to the script. In Base64, no login shell can misread it. */
  ProcessBuilder scriptOn(String host, String script, boolean terminal) throws IOException {
    String encoded = Base64.getEncoder().encodeToString(script.getBytes(StandardCharsets.UTF_8));
    String command = "eval \"$(echo " + encoded + " | base64 -d)\"";
    List<String> words = new ArrayList<>(wayTo(host, terminal));
    // A login shell that waited would die of Ctrl-C, which ssh reports like a failed connection.
    words.addAll(
        usesSsh(host)
            ? List.of("exec /bin/sh -c '" + command + "'")
            : List.of("/bin/sh", "-c", command));
    return builder(words);
  }

  private List<String> wayTo(String host, boolean terminal) throws IOException {
    List<String> words = new ArrayList<>();
    if (!jobOf(host).isEmpty()) {
      words.add("srun");
      words.addAll(Slurm.sharingOptions());
      words.addAll(List.of("--nodes=1", "--ntasks=1"));
      words.addAll(List.of("--ntasks-per-node=1", "--cpu-bind=none", "--mpi=none", "--chdir=/"));
      words.addAll(List.of("--export=ALL", "--job-name=" + STEP_NAME));
      words.addAll(job.placement(host));
      // A step inherits the job's request for GPUs, which a single host may not satisfy.
      if (System.getenv().keySet().stream().anyMatch(name -> name.matches("SLURM_.*GPU.*"))) {
        words.add("--gres=none");
      }
      words.addAll(terminal ? List.of("--pty") : List.of());
    } else if (usesSsh(host)) {
      words.addAll(ssh());
      words.addAll(terminal ? List.of("-t", "-oLogLevel=ERROR") : List.of("-T"));
      words.addAll(List.of("-x", "-oBatchMode=yes", "-oConnectTimeout=15"));
      words.addAll(List.of("-oClearAllForwardings=yes", "-oRemoteCommand=none", "--", host));
    }
    return words;
  }

  private static ProcessBuilder builder(List<String> words) {
    ProcessBuilder builder = new ProcessBuilder(words);
    builder.environment().keySet().removeIf(NOT_INHERITED.asMatchPredicate());
    return builder;
  }

  private List<String> ssh() {
    return sshConfig == null ? List.of("ssh") : List.of("ssh", "-F", sshConfig);
  }

  /** What to do if a connection has ended with this exit code; empty: its message says so. */
  String cure(String host, int exitCode) {
    if (exitCode != 255 || !jobOf(host).isEmpty()) {
      return "";
    }
    return "check that %s %s logs in without asking anything"
        .formatted(ShellQuoting.command(ssh().toArray()), host);
  }
}
