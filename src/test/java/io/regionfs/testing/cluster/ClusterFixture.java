package io.regionfs.testing.cluster;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.mount.MountRemoval;
import io.regionfs.cli.output.WorkDisplay;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.KeptFiles;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Real nodes and their mounts, in a directory of their own. With hosts, scripts/cluster starts each
 * node in a network namespace. Without hosts, the test mounts by itself, and its commands see no
 * other mounts of this machine. Closing takes everything away, and fails if the test has left a
 * mount of its own.
 *
 * <p>With {@code -Dregionfs.test.user=all}, all hosts are as those of {@link #asUser}. With {@code
 * nodes} instead, programs remain root's, and so can change the files that the test's JVM has made.
 */
@SuppressWarnings("try") // closed by tests, which may be interrupted
public final class ClusterFixture implements AutoCloseable {
  /** The first replica of the metadata service of the hosts. */
  public static final String METADATA = "10.78.0.250:7470";

  private static final Path SCRIPT = Shell.PROGRAM.resolve("scripts/cluster");
  private static final int SIGKILL = 9;
  private static final String USER = System.getProperty("regionfs.test.user", "");

  /** These commands only talk to a mount, so the test's JVM can run them. */
  private static final Set<String> ASKING =
      Set.of(
          "balance",
          "check",
          "drain",
          "du",
          "evict",
          "host",
          "move",
          "prefetch",
          "quota",
          "region",
          "seal",
          "status");

  public final Path directory;
  public final Shell shell;
  public final RunningMounts running;
  private final Path hostsDirectory;
  private final int hosts;
  private final boolean nodesAsUser;
  private final boolean programsAsUser;

  /** Without hosts. */
  public ClusterFixture() throws IOException, InterruptedException {
    this(0);
  }

  public ClusterFixture(int hosts) throws IOException, InterruptedException {
    this(hosts, 1);
  }

  /**
   * @param replicas of the metadata service
   * @param mountOptions of every host
   */
  public ClusterFixture(int hosts, int replicas, Object... mountOptions)
      throws IOException, InterruptedException {
    this(hosts, replicas, List.of(), mountOptions);
  }

  /**
   * @param memory that each host lends
   */
  public static ClusterFixture withMemory(int hosts, String memory)
      throws IOException, InterruptedException {
    return new ClusterFixture(hosts, 1, List.of("--memory", memory));
  }

  /**
   * Hosts whose nodes run as an ordinary user, as do the programs of {@link #exec} and {@link
   * #start}. The nodes may trace neither those programs nor the test's JVM, which remains root.
   *
   * @param without features that the nodes do not use, such as "after-5.15"; may be empty
   */
  public static ClusterFixture asUser(int hosts, String without, Object... mountOptions)
      throws IOException, InterruptedException {
    String all = System.getenv().getOrDefault(HostFeatures.WITHOUT, "") + "," + without;
    return new ClusterFixture(hosts, 1, List.of("--user", "--without", all), mountOptions);
  }

  /** As {@link #asUser}, with the memory that each host lends. */
  public static ClusterFixture asUserWithMemory(int hosts, String without, String memory)
      throws IOException, InterruptedException {
    return new ClusterFixture(
        hosts, 1, List.of("--user", "--without", without, "--memory", memory));
  }

  public static ClusterFixture asUserWithReplicas(int hosts, int replicas)
      throws IOException, InterruptedException {
    return new ClusterFixture(hosts, replicas, List.of("--user", "--without", "after-6.8"));
  }

  /** Starts a host's node again, behind a command such as env(1). */
  public void restartBehind(int host, Object... command) throws IOException, InterruptedException {
    cluster("kill", host).succeeded();
    shell
        .run(
            Shell.words(
                new Object[] {Shell.TOP.resolve("scripts/cluster"), "start", host}, command))
        .succeeded();
  }

  /** Hosts with several interfaces, and a secret. */
  public static ClusterFixture withLinks(int hosts, int links, Object... mountOptions)
      throws IOException, InterruptedException {
    return new ClusterFixture(hosts, 1, List.of("--secret", "--links", links), mountOptions);
  }

  /** Hosts that know a secret, which is in {@link #secret}. */
  public static ClusterFixture withSecret(int hosts, int replicas)
      throws IOException, InterruptedException {
    return new ClusterFixture(hosts, replicas, List.of("--secret"));
  }

  /** The same, and the hosts encrypt what they send to each other. */
  public static ClusterFixture encrypted(int hosts, int replicas)
      throws IOException, InterruptedException {
    return new ClusterFixture(hosts, replicas, List.of("--encrypt"));
  }

  private ClusterFixture(int hosts, int replicas, List<Object> options, Object... mountOptions)
      throws IOException, InterruptedException {
    assumeThat(Files.isWritable(Path.of("/dev/fuse"))).as("/dev/fuse may be opened").isTrue();
    assumeThat(hosts == 0 || LibC.INSTANCE.getuid() == 0).as("root, to make namespaces").isTrue();
    assertThat(USER).as("regionfs.test.user").isIn("", "nodes", "all");
    this.hosts = hosts;
    programsAsUser = options.contains("--user") || USER.equals("all");
    nodesAsUser = programsAsUser || USER.equals("nodes");
    directory = Files.createTempDirectory("regionfs-it").toRealPath();
    hostsDirectory = directory.resolve("hosts");
    if (hosts == 0) {
      Path runtime = Files.createDirectory(directory.resolve("run"));
      Path config = Files.createDirectory(directory.resolve("config"));
      shell =
          new Shell(
              Map.of(
                  "REGIONFS_RUNTIME_DIR",
                  runtime.toString(),
                  "REGIONFS_CONFIG_DIR",
                  config.toString()));
      running = new RunningMounts(runtime);
      return;
    }
    Map<String, String> environment = new HashMap<>();
    environment.put("REGIONFS_CLUSTER_DIR", hostsDirectory.toString());
    if (nodesAsUser) {
      environment.put("REGIONFS_RUNTIME_DIR", hostsDirectory.resolve("home/run").toString());
      Files.setAttribute(directory, "unix:mode", 0755);
    }
    shell = new Shell(environment);
    running =
        new RunningMounts(
            (nodesAsUser
                    ? new DefaultDirectories(0, environment)
                    : DefaultDirectories.ofThisProcess())
                .runtime());
    boolean up = false;
    try {
      // A log on tmpfs does not wait for the disk that all tests share.
      List<Object> command = new ArrayList<>(List.of("up", hosts, "--meta", replicas));
      command.addAll(List.of("--memory", "512M", "--meta-disk", "1G"));
      command.addAll(FabricUnderTest.clusterOptions());
      command.addAll(options);
      command.addAll(nodesAsUser ? List.of("--user", "--", "-o", "allow_other") : List.of("--"));
      // Nodes that poll would take processor time from the other tests.
      command.addAll(List.of("-o", "transport=threads"));
      command.addAll(List.of(mountOptions));
      cluster(command.toArray()).succeeded();
      // Users must pass the directories above the mounts.
      shell.run("sh", "-c", "chmod 755 $0 $0/hosts $0/hosts/host-*", directory).succeeded();
      up = true;
    } finally {
      if (!up) {
        close();
      }
    }
  }

  /** Runs a command of RegionFS. */
  public Shell.Result regionfs(Object... arguments) throws IOException, InterruptedException {
    // A command in this JVM uses the JVM's runtime directory, as the hosts do. It must not write
    // to descriptor 1 itself, as find does: that is the channel to Maven.
    return hosts > 0 && !nodesAsUser && ASKING.contains(arguments[0].toString())
        ? shell.regionfsInThisJvm(arguments)
        : shell.regionfs(arguments);
  }

  public RunningMounts.Entry node(Path mountPoint) {
    return running.at(mountPoint).orElseThrow();
  }

  /** As 'regionfs status' has it, without starting one. */
  public Map<?, ?> status(Path mountPoint) {
    return ChosenMount.at(running, mountPoint).control().askForJson(ControlCommand.STATUS);
  }

  public Map<?, ?> status(int host) {
    return status(mnt(host));
  }

  /** A counter in a part of a host's status. */
  public long counter(int host, String part, String name) {
    Object value = JsonFields.map(status(host), part).get(name);
    return value instanceof Long number ? number : 0;
  }

  /** How many there are; their numbers begin with 1. */
  public int hosts() {
    return hosts;
  }

  /** Runs scripts/cluster. */
  public Shell.Result cluster(Object... arguments) throws IOException, InterruptedException {
    return shell.run(Shell.words(arguments, SCRIPT));
  }

  /** Runs a command on a host. */
  public Shell.Result exec(int host, Object... command) throws IOException, InterruptedException {
    return shell.run(onHost(host, command));
  }

  /** Starts one; the caller ends it. */
  public Process start(int host, Object... command) throws IOException {
    return shell.start(onHost(host, command));
  }

  private Object[] onHost(int host, Object[] command) {
    return Shell.words(command, SCRIPT, "exec", host, programsAsUser ? "--" : "--root");
  }

  /** Without hosts, this is the default file, which the first mount makes. */
  public Path secret() {
    return (hosts == 0 ? directory.resolve("config") : hostsDirectory).resolve("secret");
  }

  /** The mount of a host; files there are the host's, whoever opens them. */
  public Path mnt(int host) {
    return hostsDirectory.resolve("host-" + host).resolve("mnt");
  }

  /** The state directory of a host, as scripts/cluster names it: 1, or meta1. */
  public Path stateOfHost(Object host) {
    return hostsDirectory.resolve("host-" + host).resolve("state");
  }

  /** The process of a host's node, which runs. */
  public long pid(int host) throws IOException {
    return pidOf(stateOfHost(host));
  }

  /** A node or replica writes its number where it holds its lock. */
  private static long pidOf(Path state) throws IOException {
    return Long.parseLong(Files.readString(state.resolve("lock")).strip());
  }

  public Path newMountPoint(String name) throws IOException {
    return Files.createDirectory(directory.resolve(name));
  }

  public Path stateOf(Path mountPoint) {
    return directory.resolve("state-" + mountPoint.getFileName());
  }

  /** The command line of a small node with its own state directory. */
  public Object[] mountCommand(Path mountPoint, Object... more) {
    List<Object> command = new ArrayList<>(List.of("mount", mountPoint));
    command.addAll(List.of("--state-dir", stateOf(mountPoint)));
    command.addAll(List.of("--memory=256M", "--name=" + mountPoint.getFileName()));
    boolean hasAddress = Stream.of(more).anyMatch(one -> one.toString().startsWith("--listen="));
    command.addAll(hasAddress ? List.of(FabricUnderTest.option()) : FabricUnderTest.mountOptions());
    return Shell.words(more, command.toArray());
  }

  public Shell.Result mount(Path mountPoint, Object... more)
      throws IOException, InterruptedException {
    return regionfs(mountCommand(mountPoint, more));
  }

  /** Mounts a node that joins the cluster whose metadata the node of {@code first} keeps. */
  public void join(Path mountPoint, Path first) throws IOException, InterruptedException {
    mount(mountPoint, metadataOf(first)).succeeded();
  }

  /** The option of a node that joins this one. */
  public String metadataOf(Path first) {
    return "--meta=" + JsonFields.map(status(first), "node").get("rpcAddress");
  }

  /** A port at which a replica can listen. It also takes the next. */
  public static int freePort() throws IOException {
    return Ports.reservePair(InetAddress.getByName(FabricUnderTest.address()));
  }

  public static void kill(RunningMounts.Entry node) {
    LibC.INSTANCE.kill(Math.toIntExact(node.pid()), SIGKILL);
    await("the killed node is gone", () -> !node.isRunning());
  }

  /** Kills the replica with this state directory, if it runs. */
  public static void killReplica(Path state) throws IOException {
    if (!Files.exists(state.resolve("lock"))) {
      return;
    }
    long pid = pidOf(state);
    Path process = Path.of("/proc/" + pid, "cmdline");
    if (Files.exists(process) && Files.readString(process).contains(state.toString())) {
      LibC.INSTANCE.kill(Math.toIntExact(pid), SIGKILL);
      await("the killed replica is gone", () -> !Files.exists(process));
    }
  }

  /** Unmounts, and drops the files. */
  public Shell.Result discard(Path mountPoint) throws IOException, InterruptedException {
    return regionfs("umount", "--discard", mountPoint);
  }

  /** Drops the files that an ended mount has left. */
  public Shell.Result discardKept(Path mountPoint) throws IOException, InterruptedException {
    return regionfs("umount", "--discard", mountPoint, "--state-dir", stateOf(mountPoint));
  }

  /** Ends a mount that a test needs no longer, without starting a command. */
  public void end(Path mountPoint) throws InterruptedException {
    RunningMounts.Entry node = node(mountPoint);
    MountRemoval.detach(mountPoint, false);
    MountRemoval.awaitEnd(node, Shell.PATIENCE, new WorkDisplay(node.stateDirectory(), text -> {}));
    Discarding.of(node.stateDirectory(), node.memoryDirectory());
  }

  /** Nothing of this node is left: no process, no mount, no memory, no names, no entry. */
  public void assertGone(RunningMounts.Entry node) {
    assertThat(node.isRunning()).as("process %s runs", node.pid()).isFalse();
    assertThat(MountTable.now().contains(node.mountPoint())).as("mounted").isFalse();
    assertThat(node.memoryDirectory()).doesNotExist();
    assertThat(node.stateDirectory().resolve(KeptFiles.METADATA)).doesNotExist();
    assertThat(node.controlSocket()).doesNotExist();
    assertThat(running.at(node.mountPoint())).isEmpty();
  }

  @Override
  public void close() throws IOException, InterruptedException {
    if (hosts > 0) {
      System.gc(); // what this process has mapped keeps mounts busy until its buffers are collected
      cluster("down").succeeded();
    }
    List<RunningMounts.Entry> left =
        running.all().stream()
            .filter(node -> node.mountPoint().startsWith(directory))
            .filter(node -> !node.mountPoint().startsWith(hostsDirectory))
            .toList();
    left.stream().filter(RunningMounts.Entry::isRunning).forEach(ClusterFixture::kill);
    for (MountTable.Mount mount : MountTable.now().mounts()) {
      if (mount.mountPoint().startsWith(directory)) {
        MountRemoval.detach(mount.mountPoint(), true);
      }
    }
    for (RunningMounts.Entry node : left) {
      LentDirectory.remove(node.memoryDirectory());
    }
    shell.run("rm", "-rf", "--one-file-system", directory);
    assertThat(left).as("mounts that the test left").isEmpty();
  }
}
