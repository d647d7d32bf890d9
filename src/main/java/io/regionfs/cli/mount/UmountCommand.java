package io.regionfs.cli.mount;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.restart.KeptConnection;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.cli.lookup.Deployments;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.Reporters;
import io.regionfs.cli.output.WorkDisplay;
import io.regionfs.cli.placement.DrainCommand;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostDrain;
import io.regionfs.daemon.admin.MoveOutcome;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.KeptFiles;
import io.regionfs.daemon.state.LongWork;
import io.regionfs.daemon.state.MemoryImageStore;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.jobs.Maintenance;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Ends a mount and the node behind it. */
@Command(
    name = "umount",
    sortOptions = false,
    description = {
      "Unmount RegionFS, and stop its daemon.",
      "%nReturns when the daemon has exited. umount(8), fusermount -u and SIGTERM do the"
          + " same without waiting. A stale mount, whose daemon was killed, is cleaned up.",
      "%nThis host's files stay in its memory, and the next mount with the same state"
          + " directory finds them. Until then, other hosts can use only those that are"
          + " replicated. With 'mount --keep-on-disk' the files are written to disk first; the"
          + " exit code is 1 if that fails.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs umount /mnt/regions",
      "  regionfs umount --drain /mnt/regions    before maintenance",
      "  regionfs umount --discard /mnt/regions  and delete the files"
    })
public final class UmountCommand implements Callable<Integer> {
  private static final Duration DEADLINE = Duration.ofSeconds(60);

  /** How long a process that is being restarted gets to come back, and to end properly. */
  private static final Duration RESTART = Duration.ofSeconds(10);

  private static final long POLL_MILLIS = 20;

  @Spec private @Nullable CommandSpec spec;

  @Parameters(paramLabel = "DIR", description = "Where RegionFS is, or was, mounted.")
  private Path directory = Path.of("");

  @Option(
      names = {"-l", "--lazy"},
      description =
          "Detach the mount even if it is busy, and return at once. The daemon exits when the"
              + " last file is closed.")
  private boolean lazy;

  @Option(
      names = "--drain",
      description =
          "First move this host's files to other hosts, as 'drain' does. If that fails, nothing is unmounted.")
  private boolean drain;

  @Option(
      names = "--discard",
      description =
          "Delete this host's files and free its memory. If this mount runs the metadata"
              + " service, all files of the cluster are lost.")
  private boolean discard;

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description = "For --discard after an unmount: the state directory of that mount.")
  private @Nullable Path stateDirectory;

  @Override
  public Integer call() throws InterruptedException {
    if (lazy && discard) {
      throw WrongUsage.of(spec, "--lazy cannot be combined with --discard");
    }
    if (drain && (lazy || discard)) {
      throw WrongUsage.of(spec, "--drain cannot be combined with --lazy or --discard");
    }
    if (stateDirectory != null && !discard) {
      throw WrongUsage.of(spec, "--state-dir needs --discard");
    }
    MountTable mounts = MountTable.now();
    Path mountPoint = DefaultDirectories.mountPoint(directory, mounts);
    RunningMounts running = RunningMounts.ofThisUser();
    Optional<RunningMounts.Entry> node =
        new MountedNodes(running).at(mountPoint).filter(found -> found.start() != 0);
    if (node.isEmpty() && !mounts.isRegionFs(mountPoint)) {
      ended(mountPoint);
      return ExitCodes.DONE;
    }
    if (stateDirectory != null && node.isPresent()) {
      checkState(node.get());
    }
    boolean alive = node.isPresent() && node.get().isRunning();
    if (drain) {
      drain(node, alive);
    } else if (node.isPresent() && spec != null) {
      Maintenance.of(node.get(), Reporters.of(spec))
          .ifPresent(cluster -> cluster.beforeUnmount(node.get()));
    }
    if (alive) {
      UnmountWarnings.of(node.get(), discard).forEach(this::warn);
    }
    Path watchdog = running.watchdogNote(mountPoint);
    boolean held = KeptConnection.outlivesNode(watchdog);
    if (mounts.isRegionFs(mountPoint)) {
      MountRemoval.detach(mountPoint, lazy || !(alive || held));
    }
    if (held && lazy) {
      return ExitCodes.DONE;
    }
    if (held && node.isPresent()) {
      awaitLast(node.get(), running, watchdog);
      finish(node.get(), running, running.at(mountPoint).isEmpty());
      return ExitCodes.DONE;
    }
    if (alive && !lazy) {
      awaitEnd(node.get());
    }
    if (node.isPresent() && !(alive && lazy)) {
      finish(node.get(), running, alive);
    }
    return ExitCodes.DONE;
  }

  /**
   * Waits for the node, and for one that takes its place meanwhile. That one finds the mount gone,
   * and ends.
   */
  private void awaitLast(RunningMounts.Entry node, RunningMounts running, Path watchdog)
      throws InterruptedException {
    long start = System.nanoTime();
    long last = node.pid();
    while (KeptConnection.outlivesNode(watchdog)
        && System.nanoTime() - start < DEADLINE.toNanos()) {
      WatchdogNote note = WatchdogNote.read(watchdog);
      last = note.isHeld() ? note.node() : last;
      if (System.nanoTime() - start > RESTART.toNanos()) {
        note.giveUp();
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    RunningMounts.Entry known = running.at(node.mountPoint()).orElse(node);
    awaitEnd(
        new RunningMounts.Entry(
            last,
            Processes.startOf(last),
            known.mountPoint(),
            known.stateDirectory(),
            known.memoryDirectory(),
            known.controlSocket(),
            known.ownsCluster(),
            known.lentBytes()));
  }

  private void awaitEnd(RunningMounts.Entry node) throws InterruptedException {
    if (discard) {
      MemoryImageStore.unwanted(node.stateDirectory());
    }
    MountRemoval.awaitEnd(node, DEADLINE, new WorkDisplay(node.stateDirectory(), this::warn));
  }

  private void drain(Optional<RunningMounts.Entry> node, boolean alive)
      throws InterruptedException {
    if (node.isEmpty() || !alive) {
      throw new CommandException(
          directory
              + " has no running daemon, so its files cannot move: "
              + node.map(Deployments::mountAgain).orElse("mount it again first"));
    }
    String name = node.get().control().ask(ControlCommand.STATUS).node().name();
    CommandLine command = Objects.requireNonNull(spec).commandLine();
    HostDrain drain = new HostDrain(MountedPath.ofDirectory(node.get().mountPoint()).tree(), name);
    MoveOutcome outcome = drain.run(command.getErr());
    say(drain.summary(outcome));
    DrainCommand.drainService(node.get(), name, outcome, command.getCommandSpec());
    drain.requireEmpty(outcome, command.getErr());
  }

  /**
   * Refuses a {@code --state-dir} that is not the one of the running node, because it would not be
   * clear which is meant.
   */
  private void checkState(RunningMounts.Entry node) {
    Path given = Objects.requireNonNull(stateDirectory).toAbsolutePath().normalize();
    if (!given.equals(node.stateDirectory())) {
      throw new CommandException(
          node.mountPoint()
              + " is mounted with --state-dir "
              + node.stateDirectory()
              + ", not "
              + given
              + ": nothing was removed");
    }
  }

  /**
   * Handles a mount point where nothing is mounted. With {@code --discard}, the files that the
   * mount left are deleted.
   */
  private void ended(Path mountPoint) {
    if (!discard) {
      throw new CommandException(
          mountPoint + " is not a RegionFS mount of this user ('regionfs status' lists them)");
    }
    Path state =
        stateDirectory == null
            ? DefaultDirectories.ofThisProcess().state(mountPoint)
            : stateDirectory.toAbsolutePath().normalize();
    say(discard(state, null));
  }

  /** Deletes the files and returns a description of them. Prints which files stay. */
  private String discard(Path state, @Nullable Path memory) {
    Discarding.Outcome outcome = Discarding.of(state, memory);
    for (Path left : outcome.left()) {
      warn(left + " stays: RegionFS did not make it");
    }
    return outcome.text();
  }

  private void finish(RunningMounts.Entry node, RunningMounts running, boolean ended) {
    Path state = node.stateDirectory();
    if (discard) {
      discard(state, node.memoryDirectory());
    }
    if (!ended) {
      forget(node, running);
    }
    if (discard) {
      return;
    }
    if (!ended) {
      note(node);
    }
    List<Object> free = new ArrayList<>(List.of("umount", "--discard", node.mountPoint()));
    if (!state.equals(DefaultDirectories.ofThisProcess().state(node.mountPoint()))) {
      free.addAll(List.of("--state-dir", state));
    }
    String way =
        Deployments.remount(node)
            .map(command -> "; to mount again, run: " + command)
            .orElse(
                "; mount again to use them, or free them: " + CommandHints.command(free.toArray()));
    if (!ended) {
      say("its daemon was killed: its files are kept in " + node.memoryDirectory() + way);
    } else {
      KeptFiles.in(state).ifPresent(kept -> say(kept.text() + MemoryImageStore.text(state) + way));
      LongWork last = LongWork.in(state);
      if (last.failed()) {
        throw new CommandException(last.text());
      }
    }
  }

  /**
   * Notes the memory directory for a later {@code --discard}, because the node's entry is being
   * deleted.
   */
  private static void note(RunningMounts.Entry node) {
    try {
      KeptFiles.noteOfKilled(node.stateDirectory(), node.memoryDirectory());
    } catch (IOException e) {
      throw new CommandException(
          "cannot note what is kept in "
              + node.memoryDirectory()
              + ": "
              + DefaultDirectories.explain(e),
          e);
    }
  }

  /** Deletes the entry of a killed node, which could not do this itself. */
  private static void forget(RunningMounts.Entry node, RunningMounts running) {
    try {
      running.remove(running.at(node.mountPoint()).filter(last -> !last.isRunning()).orElse(node));
      Files.deleteIfExists(running.watchdogNote(node.mountPoint()));
    } catch (IOException e) {
      throw new CommandException(
          "cannot clean up after process " + node.pid() + ": " + DefaultDirectories.reason(e), e);
    }
  }

  private void warn(String text) {
    if (spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      err.println("regionfs umount: " + text);
      err.flush();
    }
  }

  private void say(String text) {
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      out.println(text);
      out.flush();
    }
  }
}
