package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.Json;
import io.regionfs.admin.NodeStatus;
import io.regionfs.admin.Program;
import io.regionfs.daemon.state.Directories;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.posix.MountTable;
import io.regionfs.posix.ShellWords;
import io.regionfs.restart.KeptConnection;
import io.regionfs.restart.Watchdog;
import io.regionfs.restart.WatchdogNote;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Shows a cluster as one of its nodes sees it. */
@Command(
    name = "status",
    sortOptions = false,
    description = {
      "Show whether all is well, and the details of a mount.",
      "%nThe first line is 'All is well' or the number of problems. Each problem is"
          + " listed with its remedy. Then come this mount's ports, device, memory and counters,"
          + " and a table of all hosts.%n"
    },
    footer = {"%nExamples:", "  regionfs status", "  regionfs status --json /mnt/regions"})
final class StatusCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount, or a path in it. Default: the only mount; several are listed.")
  private @Nullable Path directory;

  @Override
  public Integer call() {
    RunningMounts running = new RunningMounts(Directories.ofThisProcess().runtime());
    List<RunningMounts.Entry> all = running.all();
    if (directory == null && all.stream().filter(RunningMounts.Entry::isRunning).count() > 1) {
      list(all);
      return Main.DONE;
    }
    RunningMounts.Entry node = chosen(directory);
    Map<String, @Nullable Object> status = node.control().askForJson(ControlCommand.STATUS);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(status));
      } else {
        StatusText.print(Json.convert(status, NodeStatus.class), out);
      }
      out.flush();
    }
    return Main.DONE;
  }

  private void list(List<RunningMounts.Entry> nodes) {
    if (spec == null) {
      return;
    }
    PrintWriter out = spec.commandLine().getOut();
    if (json) {
      out.println(
          Json.write(Map.of("mounts", nodes.stream().map(StatusCommand::describe).toList())));
    } else {
      nodes.forEach(node -> out.println(line(node)));
    }
    out.flush();
  }

  private static Map<String, Object> describe(RunningMounts.Entry node) {
    Map<String, Object> mount = new LinkedHashMap<>();
    mount.put("mountPoint", node.mountPoint().toString());
    mount.put("pid", node.pid());
    mount.put("running", node.isRunning());
    mount.put("stateDirectory", node.stateDirectory().toString());
    return mount;
  }

  private static String line(RunningMounts.Entry node) {
    boolean running = node.isRunning();
    return node.mountPoint()
        + (running ? " (process " : " (killed: process ")
        + node.pid()
        + "): "
        + Program.command(running ? "status" : "umount", node.mountPoint());
  }

  /**
   * The mount that the user means.
   *
   * @param directory in the mount; null: the only mount
   */
  static RunningMounts.Entry chosen(@Nullable Path directory) {
    RunningMounts running = new RunningMounts(Directories.ofThisProcess().runtime());
    return directory == null ? only(running) : at(running, directory);
  }

  static RunningMounts.Entry at(RunningMounts running, Path directory) {
    Path mountPoint = Directories.mountPoint(directory, MountTable.now());
    RunningMounts.Entry node =
        running.at(mountPoint).or(() -> running.above(mountPoint)).orElse(null);
    if (node == null) {
      return RootsMounts.above(mountPoint);
    }
    WatchdogNote note = WatchdogNote.read(running.watchdogNote(node.mountPoint()));
    if (!node.isRunning() && KeptConnection.exists(running.watchdogNote(node.mountPoint()))) {
      throw new CommandException(
          "the process of "
              + node.mountPoint()
              + " is being restarted. Programs wait for it: see the logs of this host's two pods");
    }
    if (!node.isRunning() && note.isHeld()) {
      throw new CommandException(
          "the process of "
              + node.mountPoint()
              + " is being restarted. Programs wait for it, at most "
              + Watchdog.PATIENCE.toSeconds()
              + " s: see the log in "
              + node.stateDirectory());
    }
    if (!node.isRunning() && !note.reason().isEmpty()) {
      throw new CommandException(
          node.mountPoint()
              + " has ended, because "
              + note.reason()
              + ": "
              + Deployments.afterEnd(node));
    }
    if (!node.isRunning()) {
      throw new CommandException(
          "the process of "
              + mountPoint
              + " was killed (pid "
              + node.pid()
              + "): "
              + Deployments.afterEnd(node));
    }
    return node;
  }

  static RunningMounts.Entry only(RunningMounts running) {
    List<RunningMounts.Entry> alive =
        running.all().stream().filter(RunningMounts.Entry::isRunning).toList();
    if (alive.isEmpty() && !running.all().isEmpty()) {
      return at(running, running.all().get(0).mountPoint()); // says that it was killed
    }
    if (alive.isEmpty()) {
      alive = RootsMounts.all();
    }
    if (alive.isEmpty()) {
      throw new CommandException(
          "no RegionFS is mounted by this user: " + Deployments.mountCommand());
    }
    if (alive.size() > 1) {
      throw new CommandException(
          "there are several mounts, name one: "
              + ShellWords.command(alive.stream().map(RunningMounts.Entry::mountPoint).toArray()));
    }
    return alive.get(0);
  }
}
