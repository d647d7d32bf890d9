package io.regionfs.cli.mount;

import io.regionfs.base.restart.KeptConnection;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.Deployments;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.cli.process.PageAnnouncement;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.cli.status.StatusText;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.RestartMessages;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.metadata.ClusterVersion;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Hands a mount over to a new process. */
@Command(
    name = "restart",
    sortOptions = false,
    description = {
      "Restart a mount's daemon, without unmounting.",
      "%nA daemon of the installed version takes over the mount, with its open files, mappings and locks."
          + " Programs see a short pause. If the new daemon cannot start, the old one keeps running. Needs Linux 6.9.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs restart /mnt/regions                after an upgrade",
      "  regionfs restart /mnt/regions -o memory=64G  lend more memory"
    })
public final class RestartCommand implements Callable<Integer> {
  private static final long POLL_MILLIS = 20;

  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount, or a path in it. Default: the only mount.")
  private @Nullable Path directory;

  @Option(
      names = "-o",
      paramLabel = "OPTS",
      description = "Options to change, as for 'regionfs mount -o'. All others stay as they are.")
  private List<String> changes = new ArrayList<>();

  @Mixin private final JsonOption json = new JsonOption();

  /** The process that serves the mount now. */
  record Restarted(String mountPoint, long pid, String version) {}

  @Override
  public Integer call() throws InterruptedException {
    RunningMounts.Entry before = ChosenMount.of(directory);
    RestartMessages.Running running = before.control().ask(ControlCommand.RUNNING);
    checkReleases(before, running);
    List<String> commandLine;
    try {
      commandLine = Remount.of(running.commandLine(), changes).commandLine();
    } catch (ParameterException e) {
      throw new ParameterException(
          Objects.requireNonNull(spec).commandLine(), String.valueOf(e.getMessage()), e);
    }
    try {
      var _ =
          before
              .control()
              .ask(
                  ControlCommand.RESTART,
                  new RestartMessages.Restart(
                      ThisProgram.words(),
                      commandLine,
                      System.getenv("REGIONFS_JAVA_OPTS"),
                      ClusterVersion.LATEST));
    } catch (CommandException e) {
      if (!(e.getCause() instanceof ExecutionException)) {
        throw e; // otherwise the process has ended, as it should
      }
    }
    RunningMounts.Entry after = awaitSuccessor(before);
    RestartMessages.Running now = after.control().ask(ControlCommand.RUNNING);
    if (now.planned() == running.planned()) {
      throw new CommandException(
          "the new daemon has failed, and another one has taken over with the former options: see the log in "
              + after.stateDirectory());
    }
    Restarted report = new Restarted(after.mountPoint().toString(), after.pid(), now.version());
    json.print(
        report,
        out -> {
          out.println(
              report.mountPoint
                  + " is served by process "
                  + report.pid
                  + ", version "
                  + StatusText.version(report.version));
          PageAnnouncement.print(after.stateDirectory(), out);
        });
    return ExitCodes.DONE;
  }

  /** The new process cannot find out by itself if the metadata service is inside the mount. */
  private static void checkReleases(RunningMounts.Entry mount, RestartMessages.Running running) {
    int release = ClusterVersion.releaseOf(running.version());
    requireRecent("the mount at " + mount.mountPoint(), release);
    if (mount.ownsCluster() && release < ClusterVersion.LATEST) {
      for (HostMessages.Host host : mount.control().ask(ControlCommand.HOSTS).hosts()) {
        if (host.alive() && !host.program() && host.version() != null) {
          requireRecent("host " + host.name(), ClusterVersion.releaseOf(host.version()));
        }
      }
    }
  }

  private static void requireRecent(String process, int release) {
    if (release < ClusterVersion.PREVIOUS) {
      throw new CommandException(ClusterVersion.tooOld(process, release));
    }
  }

  /** A supervisor, or the watchdog of a slow node, goes on after this wait has ended. */
  private static RunningMounts.Entry awaitSuccessor(RunningMounts.Entry before)
      throws InterruptedException {
    RunningMounts running = RunningMounts.ofThisUser();
    Path file = running.watchdogNote(before.mountPoint());
    long end = System.nanoTime() + Watchdog.PATIENCE.multipliedBy(2).toNanos();
    while (System.nanoTime() - end < 0) {
      WatchdogNote note = WatchdogNote.read(file);
      Optional<RunningMounts.Entry> now = running.at(before.mountPoint());
      if (now.isPresent() && now.get().pid() != before.pid() && now.get().isRunning()) {
        return now.get();
      }
      if (!note.isHeld() && !KeptConnection.exists(file) && note.equals(WatchdogNote.read(file))) {
        throw new CommandException(
            "the mount has ended"
                + (note.reason().isEmpty() ? "" : ", because " + note.reason())
                + ": see the log in "
                + before.stateDirectory()
                + ", and "
                + Deployments.mountAgain(before));
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    throw new CommandException(
        "no new daemon answers yet: see the log in " + before.stateDirectory());
  }
}
