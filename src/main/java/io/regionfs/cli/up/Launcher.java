package io.regionfs.cli.up;

import io.regionfs.client.Addresses;
import io.regionfs.posix.ShellWords;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Starts {@code sh} on a host: by srun on the hosts of a Slurm job, directly on this host, and
 * otherwise by ssh. The remote command is that one word, so the user's login shell does not matter.
 *
 * @param sshConfig null: the user's usual configuration
 */
record Launcher(Job job, @Nullable String sshConfig) {

  /** A Slurm job. */
  record Job(String id, List<String> hosts) {
    static final Job NONE = new Job("", List.of());

    /** The job in which this process runs. */
    static Job of(Map<String, String> environment) {
      String id = environment.getOrDefault("SLURM_JOB_ID", "");
      String hosts = environment.getOrDefault("SLURM_JOB_NODELIST", "");
      return id.isEmpty() || hosts.isEmpty() ? NONE : new Job(id, HostList.parse(hosts));
    }
  }

  /** The job with which the agent on this host ends; empty: none. */
  String jobOf(String host) {
    return job.hosts.contains(host) ? job.id : "";
  }

  static boolean isThisHost(String host) throws IOException {
    String own = Addresses.hostName();
    return host.equals("localhost") || host.equals(own) || own.startsWith(host + ".");
  }

  boolean usesSsh(String host) throws IOException {
    return jobOf(host).isEmpty() && !isThisHost(host);
  }

  /** A session of its own keeps Ctrl-C from breaking the connection before the hosts are told. */
  ProcessBuilder shellOn(String host) throws IOException {
    List<String> words = new ArrayList<>(List.of("setsid"));
    if (!jobOf(host).isEmpty()) {
      // With --overlap the step takes no processors or memory away from the job's other steps.
      words.addAll(List.of("srun", "--overlap", "--whole", "--nodes=1", "--ntasks=1"));
      words.addAll(List.of("--ntasks-per-node=1", "--cpu-bind=none", "--mpi=none", "--chdir=/"));
      words.addAll(List.of("--export=ALL", "--job-name=regionfs", "--nodelist=" + host));
    } else if (usesSsh(host)) {
      words.addAll(ssh());
      words.addAll(List.of("-T", "-x", "-oBatchMode=yes", "-oConnectTimeout=15"));
      words.addAll(List.of("-oClearAllForwardings=yes", "-oRemoteCommand=none", "--", host));
    }
    words.add("/bin/sh");
    ProcessBuilder builder = new ProcessBuilder(words);
    // They are meant for the user's own steps.
    builder
        .environment()
        .keySet()
        .removeIf(
            name ->
                name.matches(
                    "SLURM_(LABELIO|UNBUFFEREDIO|STD(IN|OUT|ERR)MODE|HOSTFILE|DISTRIBUTION|EXACT|EXCLUSIVE)"));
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
        .formatted(ShellWords.command(ssh().toArray()), host);
  }
}
