package io.regionfs.cli.up;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.Json;
import io.regionfs.jobs.Agents;
import io.regionfs.jobs.Reporter;
import io.regionfs.jobs.Startup;
import io.regionfs.jobs.Survey;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Starts a cluster on several hosts. */
@Command(
    name = "up",
    sortOptions = false,
    description = {
      "Mount a new filesystem on several hosts, by ssh or srun.",
      "%nReturns when all hosts see each other's files. The hosts need FUSE. RegionFS is"
          + " copied to hosts that lack it, together with the Java runtime of its package. If the"
          + " package has no runtime, the hosts need Java 25. If the start fails on one host,"
          + " nothing is left on any host. Run the command again to add hosts, or to restart a"
          + " host's daemon, also after a reboot. In a Slurm job, the filesystem ends with the"
          + " job.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs up /mnt/regions --hosts 'gpu[01-08]' --memory 50%%",
      "  regionfs up /mnt/regions --hosts gpu09             add a host",
      "  regionfs up /tmp/job$SLURM_JOB_ID --stage-in ~/data   in a Slurm job",
      "  regionfs down /mnt/regions"
    })
public final class UpCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;
  @Mixin private final HostOptions hosts = new HostOptions();
  @Mixin private final UpOptions options = new UpOptions();

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  private record Report(
      String mountPoint,
      List<String> hosts,
      List<String> started,
      long capacityBytes,
      String fabric,
      boolean encrypted,
      List<String> metadata) {}

  @Override
  public Integer call() throws IOException {
    CommandSpec command = Objects.requireNonNull(spec);
    Startup startup;
    try {
      startup = new Startup(hosts.request(), options.request(hosts.request().mountPoint()), true);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    Reporter reporter = Reporters.of(command);
    return Interruptible.run(
        reporter,
        () -> {
          Startup.Cluster cluster;
          try (Agents agents = startup.agents(reporter)) {
            Survey survey = startup.survey(agents);
            cluster = startup.start(agents, survey, false);
            note(cluster.plan());
            Startup.keep(agents, cluster);
            cluster = Startup.restoreReplicas(agents, survey, cluster);
            note(cluster.plan());
          }
          PrintWriter out = command.commandLine().getOut();
          out.println(json ? Json.write(report(cluster)) : cluster.text());
          out.flush();
          return 0;
        });
  }

  /**
   * For {@code down} and {@code RemoteCluster} on this host. A job knows its hosts and may leave
   * the note behind, so it writes one only outside of them, and over no other cluster's.
   */
  private void note(ClusterPlan plan) throws IOException {
    boolean mounted = MountTable.now().isRegionFs(Path.of(plan.mountPoint()));
    if (plan.job().isEmpty() || (!mounted && hosts.request().knownPlan().isEmpty())) {
      WorkDirectory note = WorkDirectory.ofNote(plan.mountPoint());
      note.make();
      note.store(plan.kept());
    }
  }

  private static Report report(Startup.Cluster cluster) {
    ClusterPlan plan = cluster.plan();
    return new Report(
        plan.mountPoint(),
        cluster.hosts(),
        cluster.started(),
        cluster.lentBytes(),
        plan.network().rdma() ? "verbs" : "soft",
        plan.network().encrypts(),
        plan.replicas().stream().map(ClusterPlan.Replica::listen).toList());
  }
}
