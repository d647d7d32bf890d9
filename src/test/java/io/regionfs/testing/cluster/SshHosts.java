package io.regionfs.testing.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The hosts of {@code scripts/ssh-hosts}: login, and gpu01 and so on with a real sshd each. In
 * their scripts, {@code regionfs} is this build, and the working directory is one that all share.
 */
@SuppressWarnings("try") // an interrupt while the hosts are removed ends the test
public final class SshHosts implements AutoCloseable {
  private static final Path SCRIPT = Shell.TOP.resolve("scripts/ssh-hosts");

  /** Prints what RegionFS has on a host: files, mounts and processes. */
  private static final String TRACES =
      """
      ls -d /tmp/regionfs-up* /tmp/librocksdb* /dev/shm/* /run/regionfs-users/*
      grep -E '^regionfs | fuse.regionfs ' /proc/mounts
      ps -eo stat=,comm=,args= | awk '$1 !~ /Z/ && $2 ~ /^(java|ssh|srun|tar|tail)$/'\
      """;

  public final Path shared;
  private final Shell shell = new Shell(Map.of());
  private final int count;

  public SshHosts(int count) throws IOException, InterruptedException {
    assumeThat(Processes.ownUser()).as("root, to make namespaces").isZero();
    assumeThat(Path.of("/usr/sbin/sshd")).as("openssh-server is installed").exists();
    assumeThat(Files.isWritable(Path.of("/dev/fuse"))).as("/dev/fuse may be opened").isTrue();
    assumeThat(shell.run("unshare", "--net", "--mount", "--pid", "--fork", "true").exit())
        .as("namespaces can be made")
        .isZero();
    this.count = count;
    shared = Files.createTempDirectory("ssh-hosts").toRealPath();
    shell.run(SCRIPT, "up", shared, count).succeeded();
  }

  /** Gives each host but login so many links in all. */
  public void addLinks(int links) throws IOException, InterruptedException {
    shell.run(SCRIPT, "links", shared, links).succeeded();
  }

  /** With cgroups only if {@code -Dregionfs.slurm.cgroups=true} is given. */
  public void startSlurm() throws IOException, InterruptedException {
    startSlurm(Boolean.getBoolean("regionfs.slurm.cgroups"));
  }

  /**
   * @param cgroups whether cgroups track the processes of jobs and limit their memory, as at most
   *     sites
   */
  public void startSlurm(boolean cgroups) throws IOException, InterruptedException {
    assumeThat(Path.of("/usr/sbin/slurmctld")).as("Slurm is installed").exists();
    assumeThat(!cgroups || hasCgroupsForSlurm())
        .as("cgroup version 1: on version 2, slurmd needs a systemd")
        .isTrue();
    shell.run(SCRIPT, "slurm", shared, cgroups ? "--cgroups" : "").succeeded();
  }

  public static boolean hasCgroupsForSlurm() {
    return Stream.of("freezer", "memory")
        .allMatch(name -> Files.isWritable(Path.of("/sys/fs/cgroup", name, "tasks")));
  }

  /** As by a reset: its processes are killed, and /tmp is empty. */
  public void reboot(String host) throws IOException, InterruptedException {
    shell.run(SCRIPT, "reboot", shared, host).succeeded();
  }

  /** Runs lines of bash as root. */
  public Shell.Result on(String host, String script) throws IOException, InterruptedException {
    String prelude = "cd \"$1\"; PATH=$2:$PATH; unset REGIONFS_RUNTIME_DIR\n";
    return shell.run(
        SCRIPT,
        "exec",
        shared,
        host,
        "bash",
        "-c",
        prelude + script,
        "bash",
        shared,
        Shell.TOP.resolve("scripts"));
  }

  /** Waits until RegionFS has left nothing on any host. */
  public void awaitNoTraces() throws InterruptedException {
    Polling.awaitPassed(() -> assertThat(traces()).isEmpty());
  }

  /** What RegionFS has left on any host. */
  public String traces() throws IOException, InterruptedException {
    List<String> found = new ArrayList<>();
    for (int i = 0; i <= count; i++) {
      String host = i == 0 ? "login" : "gpu%02d".formatted(i);
      on(host, TRACES).out().lines().forEach(line -> found.add(host + ": " + line));
    }
    return String.join("\n", found);
  }

  @Override
  public void close() throws IOException, InterruptedException {
    shell.run(SCRIPT, "down", shared).succeeded();
    shell.run("rm", "-rf", "--one-file-system", shared).succeeded();
  }
}
