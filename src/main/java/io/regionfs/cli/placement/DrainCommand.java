package io.regionfs.cli.placement;

import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.HostNames;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostDrain;
import io.regionfs.daemon.admin.MoveOutcome;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.jobs.Maintenance;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Moves all files away from a host. */
@Command(
    name = "drain",
    sortOptions = false,
    description = {
      "Move all files and replicas off a host.",
      "%nUse it before you unmount the host. Programs can use the files during the move."
          + " The host takes no new files until it mounts again, or until --undo. In a cluster"
          + " that 'up' has started, the host's metadata replica moves too, which needs ssh to"
          + " all hosts. If the command is interrupted, run it again.%n"
    },
    footer = {"%nExamples:", "  regionfs drain beta", "  regionfs drain --undo beta"})
public final class DrainCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Option(names = "--undo", description = "Let the host take new files again. No files move back.")
  private boolean undo;

  @Parameters(index = "0", paramLabel = "HOST", description = "The host's name, as in 'host list'.")
  private String host = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = "A mount, or a path in it. Default: the only mount.")
  private @Nullable Path directory;

  @Override
  public Integer call() throws InterruptedException {
    RunningMounts.Entry node = ChosenMount.whole(directory);
    host = HostNames.of(host, node);
    HostDrain drain = new HostDrain(new MountedPath(node, node.mountPoint()).tree(), host);
    CommandSpec command = Objects.requireNonNull(spec);
    if (undo) {
      drain.undo();
      json.print(MoveOutcome.NONE, out -> out.println(host + " takes files again"));
      Optional<Maintenance> up = Maintenance.of(node, Reporters.of(command));
      if (up.isPresent()) {
        up.get().afterUndo();
      }
    } else {
      PrintWriter err = command.commandLine().getErr();
      MoveOutcome outcome = drain.run(err);
      json.print(outcome, out -> out.println(drain.summary(outcome)));
      drainService(node, host, outcome, command);
      drain.requireEmpty(outcome, err);
    }
    return ExitCodes.DONE;
  }

  /** For the host of {@code up}, after a member has run the rest of this command. */
  public void moveReplicas(Maintenance cluster, int exitCode) throws InterruptedException {
    if (undo) {
      cluster.afterUndo();
    } else {
      cluster.afterDrain(host, exitCode == ExitCodes.DONE);
    }
  }

  /** Moves the host's metadata replica, or says that it stays. */
  public static void drainService(
      RunningMounts.Entry node, String host, MoveOutcome outcome, CommandSpec command)
      throws InterruptedException {
    Optional<Maintenance> up = Maintenance.of(node, Reporters.of(command));
    if (up.isPresent()) {
      up.get().afterDrain(host, outcome.failures().isEmpty() && outcome.blocked().isEmpty());
      return;
    }
    PrintWriter err = command.commandLine().getErr();
    DrainWarnings.of(node.control().ask(ControlCommand.STATUS), host)
        .forEach(warning -> err.println(command.qualifiedName() + ": " + warning));
    err.flush();
  }
}
