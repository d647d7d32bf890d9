package io.regionfs.cli.up;

import io.regionfs.jobs.HostRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options for the mount point, the hosts and how to reach them. */
final class HostOptions {
  @Parameters(
      index = "0",
      paramLabel = "DIR",
      description = "The mount point, the same on all hosts.")
  private Path directory = Path.of("");

  @Option(
      names = "--hosts",
      paramLabel = "LIST",
      description =
          "The hosts, as ssh knows them: gpu[01-08],alice@big. Default: the nodes of the Slurm"
              + " job. Outside of a job, the default of 'run' is this host.")
  private List<String> lists = new ArrayList<>();

  @Option(
      names = "--hostfile",
      paramLabel = "FILE",
      description = "A file with one host per line. The host files of MPI and PBS work too.")
  private @Nullable Path hostfile;

  @Option(names = "--ssh", description = "Use ssh also inside a Slurm job, instead of srun.")
  private boolean ssh;

  @Option(
      names = "--ssh-config",
      paramLabel = "FILE",
      description = "The configuration file for ssh, as for 'ssh -F'. Default: the user's own.")
  private @Nullable Path sshConfig;

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description =
          "A local directory of each host, below which the metadata, the logs and the secret are"
              + " kept. Default: /tmp.")
  private @Nullable Path stateDirectory;

  HostRequest request() {
    return new HostRequest(directory, lists, hostfile, ssh, sshConfig, stateDirectory);
  }
}
