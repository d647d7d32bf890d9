package io.regionfs.daemon;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Release;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.processes.ThisProcess;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.TwinFile;
import io.regionfs.base.restart.Waiter;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.RestartMessages;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.fuse.MountHandover;
import io.regionfs.metadata.ClusterVersion;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a node for being followed by another process, and hands its mount over on request
 * (decision 54).
 */
final class NodeRestarts implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeRestarts.class);
  private static final int STDIN = 0;
  private static final Duration APPENDS = Duration.ofSeconds(2);

  /** With the address that the node listens at. */
  private final NodeOptions options;

  private final LaunchSpec launch;
  private final MountRecords records;
  private final Path directory;
  private final Path note;
  private final AtomicBoolean handingOver = new AtomicBoolean();

  /** Null unless twins are in a file all the time. */
  private volatile @Nullable TwinFile twins;

  /** Whether the watchdog starts another process after a crash. */
  private volatile boolean afterCrash;

  private volatile String remark = "";
  private volatile String trouble = "";

  @GuardedBy("this")
  private boolean ending;

  NodeRestarts(
      NodeOptions options, LaunchSpec launch, MountRecords records, RunningMounts running) {
    this.options = options;
    this.launch = launch;
    this.records = records;
    this.directory = LentDirectory.base(options);
    this.note = running.watchdogNote(options.mountPoint());
  }

  MountRecords records() {
    return records;
  }

  NodeStatus.Restarts status() {
    MountRecords.Restarts counts = records.restarts();
    return new NodeStatus.Restarts(afterCrash, counts.planned(), counts.crashes());
  }

  /** Why {@code -o restart} has no effect; empty: it has, or was not given. */
  String remark() {
    return remark;
  }

  /** Called before the kernel gets any page. */
  void beforeMounting(RegionFileSystem fileSystem) throws IOException {
    if (records.isInherited()) {
      TwinFile.setAside(directory);
    } else {
      MountRecords.discard(directory);
      Files.deleteIfExists(note);
    }
    if (options.flags().restart()) {
      TwinFile file = TwinFile.create(directory);
      twins = file;
      fileSystem.twins().keepIn(file);
    }
  }

  /** For a new mount. It works without a watchdog, too. */
  void mounted(MountHandover mount) throws IOException {
    if (!options.flags().restart()) {
      return;
    }
    try {
      requirePossible(mount);
      records.keepIn(directory);
      mount.hold(plan(true, 0));
      afterCrash = true;
    } catch (IOException e) {
      MountRecords.discard(directory);
      remark = "-o restart has no effect, because " + e.getMessage();
      LOG.warn("{}", remark);
    }
  }

  /** For a mount that this process is about to serve instead of another one. */
  void inherited(MountHandover mount) throws IOException {
    afterCrash = options.flags().restart();
    mount.hold(plan(afterCrash, 0));
    if (!afterCrash) {
      MountRecords.discard(directory);
    }
  }

  /**
   * Looks for records that a cleaner has removed. Twins are in use, and cannot move to a new file.
   */
  synchronized void checkFiles() {
    if (ending) {
      return;
    }
    try {
      if (afterCrash && !MountRecords.areKeptIn(directory)) {
        afterCrash = false;
        trouble =
            "-o restart has no effect, because another program has removed files in "
                + directory
                + ": run "
                + CommandHints.command("restart", options.mountPoint());
        LOG.warn("{}", trouble);
        MountRecords.discard(directory);
      }
      records.renewAppendsIn(directory);
    } catch (IOException e) {
      LOG.warn("Cannot renew the records in {}: {}", directory, e.getMessage());
    }
  }

  /** What has gone wrong since the start; empty: nothing. */
  String trouble() {
    return trouble;
  }

  private static void requirePossible(MountHandover mount) throws IOException {
    if (!mount.obstacle().isEmpty()) {
      throw new IOException(mount.obstacle());
    }
  }

  private Watchdog.Plan plan(boolean restarts, long successor) {
    return new Watchdog.Plan(
        note,
        launch.inBackground() ? options.stateDirectory().resolve(LaunchSpec.LOG_FILE) : null,
        launch.waiter(),
        restarts ? MountRecords.file(directory) : null,
        launch.command(options.commandLine(), LaunchSpec.AFTER_CRASH),
        successor);
  }

  RestartMessages.Running running() {
    return new RestartMessages.Running(
        options.commandLine(), Release.version(), records.restarts().planned());
  }

  /**
   * Hands the mount over to a new process, and ends this one. Nothing is closed: the new process
   * finds everything as after a crash at a moment without requests.
   *
   * @throws CommandException if this process goes on
   */
  ControlCommand.Empty handOver(RestartMessages.Restart request, NodeParts parts) {
    checkRelease(request.release(), parts);
    return handOver(connection -> startSuccessor(request, connection), parts);
  }

  ControlCommand.Empty handOver(RestartMessages.HandOver request, NodeParts parts) {
    checkRelease(request.release(), parts);
    return handOver(
        connection ->
            ProcessHandle.of(request.successor())
                .orElseThrow(() -> new IOException("the new one has ended")),
        parts);
  }

  /** A successor that the cluster refuses must not get the mount. */
  private static void checkRelease(int successor, NodeParts parts) {
    int version = parts.session().metadata().clusterVersion();
    if (successor < version) {
      throw new CommandException(
          "the running daemon goes on, because the cluster works as RegionFS %s, and the new one has %s: install %s again"
              .formatted(
                  ClusterVersion.name(version),
                  ClusterVersion.name(successor),
                  ClusterVersion.name(ClusterVersion.LATEST)));
    }
  }

  /** Provides a process that has the connection, and is ready to take over. */
  private interface Successor {
    ProcessHandle get(int connection) throws IOException;
  }

  private ControlCommand.Empty handOver(Successor next, NodeParts parts) {
    if (!handingOver.compareAndSet(false, true)) {
      throw new CommandException("it is being restarted already");
    }
    MountHandover mount = parts.mount().handover();
    ProcessHandle successor = null;
    try {
      requirePossible(mount);
      successor = next.get(mount.descriptor());
      mount.expireCaches();
      mount.pause();
      if (!records.appends().pause(APPENDS)) {
        throw new IOException("appends of other hosts do not end: try again later");
      }
      leaveTo(successor, parts);
      throw new IOException("this process cannot end");
    } catch (IOException | InterruptedException e) {
      LOG.warn("Not restarted: {}", e.getMessage());
      throw new CommandException("the running daemon goes on, because " + e.getMessage(), e);
    } finally {
      if (successor != null) {
        successor.destroyForcibly();
      }
      records.handedOver(false);
      records.appends().goOn();
      mount.goOn();
      handingOver.set(false);
    }
  }

  private ProcessHandle startSuccessor(RestartMessages.Restart request, int connection)
      throws IOException {
    List<String> command =
        new LaunchSpec(request.program(), launch.inBackground(), launch.waiter())
            .command(
                request.commandLine(),
                LaunchSpec.AFTER_HANDOVER,
                Long.toString(MountRecords.VERSION));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(new File("/"))
            .redirectInput(ProcessBuilder.Redirect.INHERIT)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    if (request.javaOptions() != null) {
      builder.environment().put("REGIONFS_JAVA_OPTS", request.javaOptions());
    }
    String logs =
        launch.inBackground()
            ? "see the logs in " + options.stateDirectory()
            : "see the output of the mount";
    return startWarm(builder, connection, logs).toHandle();
  }

  /**
   * Starts a successor, and returns when it is ready to take over.
   *
   * @param logs tells the user where to find the reason of a failure
   */
  static Process startWarm(ProcessBuilder builder, int connection, String logs) throws IOException {
    Process successor = Descriptors.startWith(builder, connection, STDIN);
    try {
      awaitWarm(successor, logs);
      return successor;
    } catch (IOException e) {
      successor.destroyForcibly();
      throw e;
    }
  }

  private static void awaitWarm(Process successor, String logs) throws IOException {
    CompletableFuture<Boolean> warm = new CompletableFuture<>();
    var _ =
        warm.completeOnTimeout(false, Watchdog.PATIENCE.toSeconds(), TimeUnit.SECONDS)
            .thenAccept(inTime -> {
              if (!inTime) {
                successor.destroyForcibly();
              }
            });
    String reason = logs;
    try (BufferedReader said = successor.inputReader(StandardCharsets.UTF_8)) {
      for (String line = said.readLine(); line != null; line = said.readLine()) {
        if (line.equals(LaunchSpec.WARM) && warm.complete(true)) {
          return;
        }
        reason =
            line.startsWith(LaunchSpec.FAILED)
                ? line.substring(LaunchSpec.FAILED.length())
                : reason;
      }
    }
    if (warm.isDone()) {
      throw new IOException(
          "the new one was not ready within "
              + Watchdog.PATIENCE.toSeconds()
              + " s: try again when the host is less busy");
    }
    throw new IOException("the new one cannot start: " + reason);
  }

  /** If the successor fails from here on, the watchdog starts one with the present options. */
  private synchronized void leaveTo(ProcessHandle successor, NodeParts parts) throws IOException {
    if (ending || !successor.isAlive()) {
      throw new IOException(ending ? "it is being unmounted" : "the new one has ended");
    }
    if (!parts.session().membership().isLeaseHeld()) {
      throw new IOException("the metadata service does not answer: try again later");
    }
    if (!parts.lent().cleaners().survivesKill()) {
      throw new IOException(
          "another program has removed files in "
              + directory
              + ", and the next process would lose those that are left: unmount and mount instead");
    }
    checkFiles();
    if (!records.isComplete()) {
      throw new IOException(directory + " is full: free some memory there");
    }
    try {
      if (twins == null || !afterCrash) {
        try (TwinFile file = TwinFile.create(directory)) {
          parts.fileSystem().twins().saveTo(file);
        }
      }
      if (!afterCrash) {
        records.keepIn(directory);
      }
      records.handedOver(true);
      parts.mount().handover().hold(plan(true, successor.pid()));
    } catch (IOException e) {
      if (!afterCrash) {
        MountRecords.discard(directory);
      }
      throw e;
    }
    LOG.info("Hands the mount over to process {}", successor.pid());
    if (launch.waiter() == ProcessHandle.current().pid()) {
      Waiter.become(note, List.of());
    }
    ThisProcess.exitAtOnce(0);
  }

  /** The node ends as it was asked to. From now on no other process takes over. */
  synchronized void end() throws IOException {
    ending = true;
    MountRecords.discard(directory);
  }

  /** Called when the mount and the filesystem are closed. */
  @Override
  public void close() throws IOException {
    TwinFile file = twins;
    if (file != null) {
      file.close();
    }
    Files.deleteIfExists(note);
  }
}
