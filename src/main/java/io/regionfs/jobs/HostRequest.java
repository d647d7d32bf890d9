package io.regionfs.jobs;

import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The mount point, the hosts and how to reach them, as the user has given them. What is wrong is an
 * {@link IllegalArgumentException}.
 */
public record HostRequest(
    Path directory,
    List<String> lists,
    @Nullable Path hostfile,
    boolean ssh,
    @Nullable Path sshConfig,
    @Nullable Path stateDirectory) {
  static final HostRequest DEFAULTS =
      new HostRequest(Path.of(""), List.of(), null, false, null, null);

  public String mountPoint() {
    return directory.toAbsolutePath().normalize().toString();
  }

  /** The hosts that the user has named; empty: none. */
  public List<String> named() {
    List<String> hosts = new ArrayList<>();
    lists.forEach(list -> hosts.addAll(HostList.parse(list)));
    if (hostfile != null) {
      try {
        hosts.addAll(HostList.ofFile(Files.readAllBytes(hostfile)));
      } catch (IOException e) {
        throw new IllegalArgumentException(
            "cannot read " + hostfile + ": " + DefaultDirectories.reason(e), e);
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(hostfile + ", " + e.getMessage(), e);
      }
    }
    if (hosts.isEmpty() && (hostfile != null || !lists.isEmpty())) {
      throw new IllegalArgumentException("the list of hosts is empty");
    }
    return hosts.stream().distinct().toList();
  }

  /** The Slurm job in which this command runs. */
  public Launcher.Job job() {
    return Launcher.Job.of(System.getenv());
  }

  /** The job whose hosts are reached by srun. */
  public Launcher.Job jobOfSteps() {
    return ssh ? Launcher.Job.NONE : job();
  }

  /** Whether the user asks for ssh in a step, with which Slurm ends all that it has started. */
  boolean leavesStep() {
    return ssh && Launcher.isInStep();
  }

  /** The cluster that this host has started at the mount point, or else is a member of. */
  public Optional<ClusterPlan> knownPlan() throws IOException {
    Optional<ClusterPlan> plan =
        WorkDirectory.knownPlan(WorkDirectory.DEFAULT_PARENT, mountPoint());
    return plan.isPresent() || stateDirectory == null
        ? plan
        : WorkDirectory.knownPlan(stateDirectory, mountPoint());
  }

  /** What the command line does not say is as it was for the cluster that this host knows. */
  public ClusterPlan.Access access(Optional<ClusterPlan> known) {
    Optional<ClusterPlan.Access> earlier = known.map(ClusterPlan::access);
    return new ClusterPlan.Access(
        sshConfig != null
            ? sshConfig.toAbsolutePath().toString()
            : earlier
                .map(ClusterPlan.Access::sshConfig)
                .filter(file -> Files.exists(Path.of(file)))
                .orElse(null),
        stateDirectory != null
            ? stateDirectory.toAbsolutePath().normalize().toString()
            : earlier
                .map(ClusterPlan.Access::stateDirectory)
                .orElse(WorkDirectory.DEFAULT_PARENT.toString()));
  }
}
