package io.regionfs.jobs.agent;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.end.ShareEnd;
import io.regionfs.net.auth.SecretFile;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * A host's share in a cluster of {@code up}, while an agent has it. {@link ShareEnd} says what
 * becomes of it when the agent ends.
 */
final class HostShare {
  private static final Duration LOCK_WAIT = Duration.ofSeconds(10);
  private static final Duration DRAIN = Duration.ofSeconds(40);
  private static final long GUARD_MILLIS = 200;
  private static final String GUARD = "guard-";

  private final WorkDirectory work;
  private final AgentCall.Open self;
  private final HostProcesses processes;
  private final WorkLock lock;
  private final ShareEnd state;

  @GuardedBy("this")
  private boolean wasGuard;

  /** Whether processes are being started. */
  private volatile boolean starts;

  HostShare(WorkDirectory work, AgentCall.Open self, Agent.Commands commands, ShareEnd state) {
    this.state = state;
    this.work = work;
    this.self = self;
    this.processes = new HostProcesses(work, self, commands);
    this.lock = new WorkLock(work);
  }

  void unlock() throws IOException {
    lock.close();
  }

  HostProcesses processes() {
    return processes;
  }

  Path mountPoint() {
    return processes.mountPoint();
  }

  /**
   * Takes the directory until {@link #end}. Removes a cluster that should have ended, but whose
   * agent was killed.
   */
  AgentCall.Found find() throws IOException, InterruptedException {
    boolean locked = lock.tryLock(AgentCall.Found.LOCK_WAIT);
    ClusterPlan plan = work.plan().orElse(null);
    if (!locked) {
      return new AgentCall.Found(plan, false, false, false, lock.refusal());
    }
    if (plan != null) {
      boolean ofOtherJob =
          !plan.job().isEmpty()
              && (!plan.job().equals(self.job()) || work.precedes(Slurm.restarts()));
      if (plan.provisional() || (ofOtherJob && guards().isEmpty())) {
        remove();
        plan = null;
      }
    } else {
      plan = processes.planOfNode().orElse(null);
      if (plan != null && plan.provisional()) {
        return new AgentCall.Found(
            plan, false, false, false, lock.refusal()); // the cleaner has taken the lock of 'run'
      } else if (plan != null) {
        work.store(plan); // a cleaner of /tmp has taken it
      }
    }
    return new AgentCall.Found(
        plan, work.hasReplica(), processes.allRun(), MountTable.now().isRegionFs(mountPoint()), "");
  }

  AgentCall.Examined examine() throws IOException {
    return HostExamination.of(mountPoint(), work);
  }

  synchronized String secret() throws IOException {
    if (!work.hasPlan()) {
      Files.deleteIfExists(work.secret());
      SecretFile.create(work.secret());
    }
    return Files.readString(work.secret());
  }

  void join(AgentCall.Join request) throws IOException {
    synchronized (this) {
      checkNotEnding();
      if (!work.hasPlan()) {
        state.onJoined();
        Files.deleteIfExists(work.secret());
        Files.createFile(
            work.secret(),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(work.secret(), request.secret());
        work.noteRestarts(Slurm.restarts());
        work.store(request.plan());
      }
      if (!self.job().isEmpty() && !processes.allRun()) {
        becomeGuard();
      }
      starts = true;
    }
    try {
      // A replica that has lost its state has lost its votes, and must not return.
      if (request.replicaInNode()) {
        var _ = processes.prepareReplica(request.plan());
      } else if (request.plan().provisional() || work.hasReplica()) {
        processes.startReplica(request.plan());
      }
    } finally {
      starts = false;
    }
  }

  String host() {
    return self.host();
  }

  synchronized AgentCall.Adopted adopt(ClusterPlan plan) throws IOException, InterruptedException {
    checkNotEnding();
    store(plan);
    String nodeFailure = processes.tellNode(plan);
    if (plan.replicaOn(host()).isEmpty()) {
      processes.removeReplica();
    }
    return new AgentCall.Adopted(work.hasReplica(), processes.replicaRuns(), nodeFailure);
  }

  /** {@link #end} waits for this, so the next agent finds no replica that is half started. */
  synchronized void startJoiningReplica(ClusterPlan plan) throws IOException {
    checkNotEnding();
    processes.startReplica(plan);
  }

  AgentCall.Mounted mount(ClusterPlan plan) throws IOException {
    synchronized (this) {
      checkNotEnding();
      starts = true;
    }
    try {
      return processes.mount(plan);
    } finally {
      starts = false;
    }
  }

  @GuardedBy("this")
  private void checkNotEnding() {
    if (state.hasEnded()) {
      throw new CommandException("its agent has got a signal, and is ending");
    }
  }

  void forget(List<String> hosts) {
    hosts.forEach(processes::forget);
  }

  /** Has the mount refuse changes until {@link #end}. */
  synchronized void freeze() {
    checkNotEnding();
    state.onFrozen(true);
    processes.freeze(true);
  }

  /** Without a step of the job, a host's share does not end with it. */
  synchronized void keep(ClusterPlan plan) throws IOException {
    checkNotEnding();
    store(self.job().isEmpty() ? plan.withoutJob() : plan);
    state.onSettled();
  }

  private void store(ClusterPlan plan) throws IOException {
    work.store(plan);
    var _ = processes.planOfNode();
  }

  /** Removes all, and waits for the guards, which end when they notice. */
  void removeAndAwaitGuards() throws IOException, InterruptedException {
    List<Long> guards = guards();
    remove();
    HostProcesses.await(
        () -> guards.stream().allMatch(pid -> Processes.startOf(pid) == 0), LOCK_WAIT);
  }

  private synchronized void remove() throws IOException, InterruptedException {
    Optional<ClusterPlan> plan = work.plan().or(processes::planOfNode);
    if (plan.isPresent()) {
      processes.remove(plan.get());
      work.clear();
    }
    state.onSettled();
  }

  /** The other agents that stay for this cluster. */
  private List<Long> guards() throws IOException {
    List<Long> living = new ArrayList<>();
    for (Path file : work.entries(GUARD + "*")) {
      long pid = Long.parseLong(String.valueOf(file.getFileName()).substring(GUARD.length()));
      try {
        if (pid != ProcessHandle.current().pid()
            && Files.readString(file).equals("" + Processes.startOf(pid))) {
          living.add(pid);
        }
      } catch (NoSuchFileException e) {
        return living; // the cluster is being removed
      }
    }
    return living;
  }

  /** A guard calls it again when it gets a signal. */
  synchronized void end(boolean bySignal) throws IOException, InterruptedException {
    try {
      for (ShareEnd.Step step : state.onEnd(bySignal, bySignal && isGuard())) {
        perform(step);
      }
    } finally {
      lock.close();
    }
  }

  @GuardedBy("this")
  private void perform(ShareEnd.Step step) throws IOException, InterruptedException {
    switch (step) {
      case DRAIN -> drainIfJoined();
      case REMOVE -> {
        abortStart();
        remove();
      }
      case DELETE_DIRECTORY, DELETE_UNLOCKED_DIRECTORY -> {
        if ((step == ShareEnd.Step.DELETE_DIRECTORY || lock.tryLock()) && !work.hasPlan()) {
          deleteDirectories();
        }
      }
      case THAW -> {
        if (processes.nodeRuns()) {
          state.onFrozen(false);
          processes.freeze(false);
        }
      }
    }
  }

  /** Waits for {@link #end}, which removes the guard's file before it has removed all. */
  private synchronized boolean isGuard() throws IOException {
    // 'down' ends the node before it removes the file, and a cleaner of /tmp does not.
    if (wasGuard && !Files.exists(guardFile()) && processes.nodeRuns()) {
      becomeGuard();
      return true;
    }
    return Files.exists(guardFile());
  }

  private synchronized void becomeGuard() throws IOException {
    work.make();
    Files.writeString(guardFile(), "" + Processes.startOf(ProcessHandle.current().pid()));
    wasGuard = true;
  }

  private void deleteDirectories() throws IOException {
    if (Files.exists(work.mountPointMark())) {
      var _ = mountPoint().toFile().delete(); // unless it has files
    }
    work.delete();
  }

  /**
   * Removes what this user's ended jobs have left on the host, because their agents were killed. A
   * later job with another mount point would not find it.
   */
  void removeEndedJobs(Agent.Commands commands) throws IOException, InterruptedException {
    for (WorkDirectory other : work.siblings()) {
      try {
        Optional<ClusterPlan> plan = other.isOurs() ? other.plan() : Optional.empty();
        if (plan.isPresent()
            && !plan.get().job().isEmpty()
            && WorkDirectory.ofMember(plan.get(), host()).equals(other)) {
          new HostShare(
                  other,
                  new AgentCall.Open(host(), plan.get().mountPoint(), self.job(), false),
                  commands,
                  new ShareEnd())
              .removeIfEnded(plan.get());
        }
      } catch (IOException | CommandException e) {
        // It is no reason for this job to fail. The next one tries again.
      }
    }
  }

  private void removeIfEnded(ClusterPlan plan) throws IOException, InterruptedException {
    try (lock) {
      if (guards().isEmpty()
          && Slurm.hasEnded(plan.job())
          && lock.tryLock()
          && work.plan().map(plan::equals).orElse(true)) {
        remove();
        deleteDirectories();
      }
    }
  }

  private Path guardFile() {
    return work.path().resolve(GUARD + ProcessHandle.current().pid());
  }

  /** A process that is about to be started must not escape the removal. */
  private void abortStart() throws InterruptedException {
    HostProcesses.await(
        () -> {
          boolean over = !starts;
          ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
          return over;
        },
        LOCK_WAIT);
  }

  /** Programs on other hosts may have put files on this host since it joined. */
  @GuardedBy("this")
  private void drainIfJoined() throws IOException, InterruptedException {
    if (work.plan().map(ClusterPlan::provisional).orElse(true)) {
      return;
    }
    HostProcesses.await(() -> !starts, LOCK_WAIT);
    if (!starts && processes.nodeRuns() && !drain()) {
      state.onSettled();
      throw new CommandException(
          "it stays in the cluster, because files may be on it already: run 'up' with it again");
    }
  }

  /** Whether {@link #end} would remove a mount while the cluster of {@code run} may go on. */
  synchronized boolean wouldLeaveRun() throws IOException {
    return self.overSsh()
        && state.isNew()
        && !starts
        && work.plan().map(ClusterPlan::provisional).orElse(false)
        && processes.nodeRuns();
  }

  /** Moves this host's files to the others, and unmounts. Returns whether both were done. */
  @CanIgnoreReturnValue
  boolean drain() throws IOException, InterruptedException {
    ProcessBuilder command =
        new ProcessBuilder(
                System.getProperty("regionfs.launcher"), "umount", "--drain", "" + mountPoint())
            .redirectInput(new File("/dev/null"))
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    command.environment().put(Agent.FILES_ONLY, Agent.LEAVING);
    Process drain = command.start();
    try {
      return drain.waitFor(DRAIN.toSeconds(), TimeUnit.SECONDS) && drain.exitValue() == 0;
    } finally {
      drain.destroyForcibly();
    }
  }

  /** If this agent is a guard, waits until {@code down} has removed the cluster. */
  void guard() throws IOException, InterruptedException {
    while (isGuard()) {
      TimeUnit.MILLISECONDS.sleep(GUARD_MILLIS);
    }
  }
}
