package io.regionfs.jobs.agent;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.MoveMessages;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.PublicSockets;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.daemon.state.StateLock;
import io.regionfs.daemon.state.UnlinkedRegions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * The node of a host and its metadata replica, if it has one. They are ordinary processes of {@code
 * mount} and {@code meta}, and are found again by their state directories. A replica in the node's
 * process is found as its standby (decision 72).
 */
final class HostProcesses {
  private static final Duration END = Duration.ofSeconds(30);
  private static final long POLL_MILLIS = 10;
  private static final int LONGEST_NAME = 64;

  /** A replica sets 24 MiB aside, and refuses changes unless 64 MiB stay free. */
  private static final long REPLICA_BYTES = 88L << 20;

  private final WorkDirectory work;
  private final String host;
  private final boolean inJob;
  private final Path mountPoint;
  private final Agent.Commands commands;
  private final RunningMounts running = RunningMounts.ofThisUser();

  HostProcesses(WorkDirectory work, AgentCall.Open self, Agent.Commands commands) {
    this.work = work;
    this.host = self.host();
    this.inJob = !self.job().isEmpty();
    this.mountPoint = DefaultDirectories.mountPoint(Path.of(self.mountPoint()), MountTable.now());
    this.commands = commands;
  }

  Path mountPoint() {
    return mountPoint;
  }

  boolean nodeRuns() {
    return processOf(work.node()).isPresent();
  }

  boolean allRun() throws IOException {
    return nodeRuns() && (!work.hasReplica() || replicaRuns());
  }

  /** Looks twice, because a standby has no command line for a moment of exec(2). */
  boolean replicaRuns() {
    if (processOf(work.replica()).isPresent()) {
      return true;
    }
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
    return processOf(work.replica()).isPresent();
  }

  /** The lock file of a state directory names its last process, whose number may be reused. */
  private static Optional<ProcessHandle> processOf(Path state) {
    try {
      long pid = Long.parseLong(Files.readString(state.resolve("lock")).strip());
      byte[] words = Files.readAllBytes(Path.of("/proc/" + pid + "/cmdline"));
      return new String(words, StandardCharsets.UTF_8).contains("\0" + state + "\0")
          ? ProcessHandle.of(pid)
          : Optional.empty();
    } catch (IOException | NumberFormatException e) {
      // A cleaner of /tmp may have taken the file.
      return Files.exists(state.resolve("lock"))
          ? Optional.empty()
          : ProcessHandle.allProcesses()
              .filter(process -> {
                String words = readOfOwn(process, "cmdline");
                return serves(words, state) && !isWatchdog(words);
              })
              .findFirst();
    }
  }

  private static boolean serves(String commandLine, Path state) {
    return commandLine.contains("\0--state-dir\0" + state + "\0")
        && commandLine.contains("\0" + LaunchSpec.IN_BACKGROUND + "\0");
  }

  private static boolean isWatchdog(String commandLine) {
    return commandLine.contains("\0" + Watchdog.NAME + "\0");
  }

  /** The plan that the node remembers. The question also makes it read the stored one again. */
  Optional<ClusterPlan> planOfNode() {
    try {
      return entry()
          .filter(RunningMounts.Entry::isRunning)
          .map(node -> node.control().ask(ControlCommand.IDENTIFY).plan())
          .filter(text -> !text.isEmpty())
          .map(text -> Json.convert(Json.parseObject(text), ClusterPlan.class));
    } catch (CommandException e) {
      return Optional.empty(); // it has ended
    }
  }

  /** Starts the host's replica, if it has one that does not run. */
  void startReplica(ClusterPlan plan) throws IOException {
    prepareReplica(plan)
        .ifPresent(own ->
            commands.start(
                replicaCommand(plan, own), DefaultDirectories.makePrivate(work.replica()), inJob));
  }

  /** Returns the host's replica, if it has one that does not run. */
  Optional<ClusterPlan.Replica> prepareReplica(ClusterPlan plan) throws IOException {
    Optional<ClusterPlan.Replica> own = plan.replicaOn(host).filter(any -> !replicaRuns());
    if (own.isPresent()) {
      if (plan.provisional()) {
        work.checkRoom(REPLICA_BYTES, "the metadata replica");
      }
      work.noteBoot();
    }
    return own;
  }

  /** The only replica of a new cluster starts in its node, unless it runs already. */
  private List<String> replicaOptions(ClusterPlan plan) {
    if (!plan.provisional() || plan.replicas().size() > 1 || replicaRuns()) {
      return List.of();
    }
    return plan.replicaOn(host)
        .map(own -> replicaCommand(plan, own).stream())
        .map(words -> words.map(word -> LaunchSpec.REPLICA_WORD + "=" + word).toList())
        .orElse(List.of(LaunchSpec.AWAIT_SERVICE));
  }

  /** Ends a replica that is no voter, and deletes its state. */
  void removeReplica() throws IOException, InterruptedException {
    Optional<ProcessHandle> replica = processOf(work.replica());
    replica.ifPresent(ProcessHandle::destroyForcibly);
    if (!await(
        () ->
            replica.stream().allMatch(HostProcesses::hasEnded) && !StateLock.isHeld(work.replica()),
        END)) {
      throw notEnded();
    }
    work.deleteReplica();
  }

  private static CommandException notEnded() {
    return new CommandException(
        "a killed process has not ended within " + END.toSeconds() + " s: see 'ps' and 'dmesg'");
  }

  /** Tells the node where the replicas are. Returns why that has failed, or an empty text. */
  String tellNode(ClusterPlan plan) {
    Optional<RunningMounts.Entry> node = entry().filter(RunningMounts.Entry::isRunning);
    if (node.isEmpty()) {
      return "its daemon has just ended";
    }
    List<String> voters =
        plan.replicas().stream()
            .filter(replica -> !replica.joining())
            .map(ClusterPlan.Replica::listen)
            .toList();
    try {
      var _ =
          node.get().control().ask(ControlCommand.LEARN_REPLICAS, new HostMessages.Voters(voters));
      return "";
    } catch (CommandException e) {
      return String.valueOf(e.getMessage());
    }
  }

  /** Starts the node, unless it runs. */
  AgentCall.Mounted mount(ClusterPlan plan) throws IOException {
    String remark = nodeRuns() ? "" : startNode(plan);
    return new AgentCall.Mounted(entry().map(RunningMounts.Entry::lentBytes).orElse(0L), remark);
  }

  /**
   * Nobody is there to empty the mount point for a requeued job, or to remove what an earlier job
   * with the same mount point has left in this host's /tmp.
   */
  private String startNode(ClusterPlan plan) throws IOException {
    List<String> command = nodeCommand(plan);
    command.addAll(replicaOptions(plan));
    List<String> remarks = new ArrayList<>();
    boolean isInTmp =
        DefaultDirectories.resolved(WorkDirectory.DEFAULT_PARENT).equals(mountPoint.getParent());
    String[] hidden =
        inJob && (isInTmp || Slurm.restarts() > 0) ? mountPoint.toFile().list() : null;
    if (hidden != null && hidden.length > 0) {
      command.addAll(List.of("-o", "nonempty"));
      work.noteHiddenFiles();
      remarks.add("the mount hides files such as " + mountPoint.resolve(hidden[0]));
    }
    remarks.add(commands.start(command, DefaultDirectories.makePrivate(work.node()), inJob));
    remarks.remove("");
    return String.join("; ", remarks);
  }

  private List<String> replicaCommand(ClusterPlan plan, ClusterPlan.Replica own) {
    String peers =
        plan.replicas().stream()
            .map(replica -> replica.id() + "=" + replica.listen())
            .collect(Collectors.joining(","));
    List<String> words =
        new ArrayList<>(List.of("meta", "--id=" + own.id(), "--peers=" + peers, "--no-fsync"));
    if (!plan.provisional()) {
      words.add("--join"); // so it can never found another cluster
    }
    Optional.ofNullable(RdmaOptions.of(plan).trafficClass())
        .ifPresent(trafficClass -> words.add("--traffic-class=" + trafficClass));
    words.addAll(commonOptions(plan, own.listen(), work.replica()));
    return words;
  }

  private List<String> nodeCommand(ClusterPlan plan) {
    ClusterPlan.Member self = plan.member(host).orElseThrow();
    List<String> words = new ArrayList<>(List.of("mount", mountPoint.toString()));
    plan.replicas().forEach(replica -> words.add("--meta=" + replica.listen()));
    words.addAll(commonOptions(plan, ClusterPlan.socket(self.ip(), self.port()), work.node()));
    String name = ClusterPlan.nameOf(host);
    if (name.length() <= LONGEST_NAME) {
      words.add("--name=" + name);
    }
    if (self.settings().memory() != null) {
      words.add("--memory=" + self.settings().memory());
    }
    words.add("--memory-dir=" + self.settings().memoryDirectory());
    words.addAll(List.of("-o", "restart"));
    self.settings().options().forEach(list -> words.addAll(List.of("-o", list)));
    return words;
  }

  /** Does what {@code host forget} does. */
  void forget(String other) {
    HostMessages.Forget request = new HostMessages.Forget(ClusterPlan.nameOf(other));
    try {
      entry().ifPresent(node -> node.control().ask(ControlCommand.HOST_FORGET, request));
    } catch (CommandException e) {
      return; // it has never joined, or has to stay because of its files
    }
  }

  List<String> alive(List<String> hosts) {
    List<String> names =
        entry().stream()
            .flatMap(node -> node.control().ask(ControlCommand.HOSTS).hosts().stream())
            .filter(HostMessages.Host::alive)
            .map(HostMessages.Host::name)
            .toList();
    return hosts.stream().filter(other -> names.contains(ClusterPlan.nameOf(other))).toList();
  }

  List<NodeStatus.Trouble> troubles() {
    return entry()
        .orElseThrow(() -> new CommandException("this host has no daemon"))
        .control()
        .ask(ControlCommand.STATUS)
        .trouble();
  }

  void takeNoFiles() {
    MoveMessages.Drain request = new MoveMessages.Drain(ClusterPlan.nameOf(host), true);
    entry().ifPresent(node -> node.control().ask(ControlCommand.DRAIN, request));
  }

  void freeze(boolean frozen) {
    HostMessages.Freeze request = new HostMessages.Freeze(ProcessHandle.current().pid(), frozen);
    entry()
        .filter(RunningMounts.Entry::isRunning)
        .ifPresent(node -> node.control().ask(ControlCommand.FREEZE, request));
  }

  private List<String> commonOptions(ClusterPlan plan, String listen, Path state) {
    List<String> words = new ArrayList<>(List.of("--state-dir", state.toString()));
    words.add("--listen=" + listen);
    // A link can be gone after a reboot. Peers match links by position, so those after it go too.
    plan.member(host).map(ClusterPlan.Member::furtherIps).orElse(List.of()).stream()
        .takeWhile(ip -> Addresses.isOfThisHost(new InetSocketAddress(ip, 0).getAddress()))
        .forEach(ip -> words.add("--also-listen=" + ip));
    words.add("--secret-file=" + work.secret());
    words.add("--fabric=" + (plan.network().rdma() ? "verbs" : "soft"));
    if (plan.network().encrypts()) {
      words.add("--encrypt");
    }
    return words;
  }

  private Optional<RunningMounts.Entry> entry() {
    return new MountedNodes(running)
        .at(mountPoint)
        .filter(entry -> entry.stateDirectory().equals(work.node()));
  }

  /**
   * Kills the processes, unmounts, and frees the memory. Nothing of theirs is wanted any more, and
   * an orderly end would wait for hosts that have ended already.
   */
  void remove(ClusterPlan plan) throws IOException, InterruptedException {
    Path memory =
        DefaultDirectories.ofThisProcess()
            .memory(
                Path.of(plan.member(host).orElseThrow().settings().memoryDirectory()), work.node());
    Optional<ProcessHandle> node = processOf(work.node());
    if (inJob) {
      killTasks(plan);
    }
    boolean ended;
    try (UnlinkedRegions regions = new UnlinkedRegions(Descriptors.limit() / 2)) {
      Set<ProcessHandle> killed = kill(memory);
      regions.unlinkBelow(memory); // a large node takes seconds to end
      ended = awaitEnd(killed, memory);
      removeMount(node);
    }
    if (Files.isDirectory(memory) && !LentDirectory.remove(memory).isEmpty()) {
      throw new CommandException(
          memory + " has files that are in use or not RegionFS's: remove it");
    }
    if (!ended) {
      throw notEnded();
    }
  }

  private void removeMount(Optional<ProcessHandle> node) throws IOException {
    if (node.isPresent() && Processes.ownUser() == 0) {
      PublicSockets.removeOf(node.get().pid());
    }
    Optional<RunningMounts.Entry> entry = running.at(mountPoint);
    boolean own = entry.filter(found -> found.stateDirectory().equals(work.node())).isPresent();
    boolean foreign = entry.isPresent() && !own && entry.get().isRunning();
    if (!foreign && (node.isPresent() || Files.isDirectory(work.node()))) {
      unmount();
      Files.deleteIfExists(running.watchdogNote(mountPoint));
    }
    if (own) {
      running.remove(entry.get());
    }
  }

  /**
   * Kills the tasks that the command of 'run' still has on this host. They would write into the
   * bare mount point, and srun cannot kill them in a job that is ending.
   */
  private static void killTasks(ClusterPlan plan) {
    // A component of a heterogeneous job has a number of its own.
    List<String> jobs = List.of("SLURM_JOB_ID=" + plan.job(), "SLURM_JOB_ID=" + Slurm.ownJob());
    ProcessHandle.allProcesses()
        .filter(process -> !process.equals(ProcessHandle.current()))
        .filter(process -> {
          List<String> variables = List.of(readOfOwn(process, "environ").split("\0", -1));
          return variables.contains(Agent.RUN_ID + "=" + plan.id())
              && variables.stream().anyMatch(jobs::contains);
        })
        .forEach(ProcessHandle::destroyForcibly);
  }

  private Set<ProcessHandle> kill(Path memory) throws IOException {
    Set<ProcessHandle> all = new HashSet<>(ProcessHandle.current().descendants().toList());
    processOf(work.node()).ifPresent(all::add);
    processOf(work.replica()).ifPresent(all::add);
    MountRecords.discard(memory);
    all.forEach(ProcessHandle::destroyForcibly);
    return all;
  }

  /**
   * The watchdog of a killed node may have started another one, which no file names yet. So
   * processes are found by their command lines. A watchdog ends by itself when the records are
   * gone.
   *
   * @return whether all have ended in time
   */
  private boolean awaitEnd(Set<ProcessHandle> all, Path memory)
      throws IOException, InterruptedException {

    long end = System.nanoTime() + END.toNanos();
    // A process has no command line for a moment of exec(2), so one look is not enough.
    for (int quiet = 0; quiet < 2; ) {
      if (System.nanoTime() - end > 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      MountRecords.discard(memory); // a node that was starting may have made them again
      for (ProcessHandle process : ProcessHandle.allProcesses().toList()) {
        String words = readOfOwn(process, "cmdline");
        if (serves(words, work.node()) || serves(words, work.replica())) {
          all.add(process);
          if (!isWatchdog(words)) {
            process.destroyForcibly();
          }
        }
      }
      quiet = all.stream().allMatch(HostProcesses::hasEnded) ? quiet + 1 : 0;
    }
    return true;
  }

  /** Empty if the process has ended, or is another user's. */
  private static String readOfOwn(ProcessHandle process, String file) {
    Path directory = Path.of("/proc/" + process.pid());
    try {
      return Integer.valueOf(Processes.ownUser()).equals(Files.getAttribute(directory, "unix:uid"))
          ? new String(Files.readAllBytes(directory.resolve(file)), StandardCharsets.UTF_8)
          : "";
    } catch (IOException e) {
      return "";
    }
  }

  private void unmount() throws IOException {
    Optional<MountTable.Mount> mount = MountTable.now().at(mountPoint);
    if (mount.isPresent() && Processes.ownUser() == 0) {
      PublicSockets.removeStale(mount.get());
    }
    try {
      if (MountTable.now().isRegionFs(mountPoint)) {
        commands.detach(mountPoint);
      }
    } catch (CommandException e) {
      if (MountTable.now().isRegionFs(mountPoint)) { // else another agent was faster
        throw e;
      }
    }
  }

  /** The first thread of a process is a zombie while the others still hold its files. */
  private static boolean hasEnded(ProcessHandle process) {
    String[] threads = Path.of("/proc/" + process.pid() + "/task").toFile().list();
    return threads == null || (threads.length <= 1 && Processes.startOf(process.pid()) == 0);
  }

  /** Returns whether the condition has come true in time. */
  static boolean await(BooleanSupplier condition, Duration timeout) throws InterruptedException {
    return await(condition, timeout, POLL_MILLIS);
  }

  static boolean await(BooleanSupplier condition, Duration timeout, long pauseMillis)
      throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - end > 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(pauseMillis);
    }
    return true;
  }
}
