package io.regionfs.cli.status;

import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.RunningMounts;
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
      "Show the cluster's health, and what it stores.",
      "%nThe first line is 'All is well' or the number of problems. Each problem is"
          + " listed with its fix. Then come this mount's memory, the persisted directories,"
          + " the caches and the hosts.%n"
    },
    footer = {"%nExamples:", "  regionfs status", "  regionfs status --json /mnt/regions"})
public final class StatusCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Option(
      names = {"-v", "--verbose"},
      description = "Also show this mount's ports, device, compiler, kernel features and counters.")
  private boolean verbose;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description =
          "A mount, or a path in it."
              + ImpliedMount.DEFAULT
              + " If there are several mounts, they are listed.")
  private @Nullable Path directory;

  @Override
  public Integer call() {

    List<RunningMounts.Entry> all = directory == null ? MountedNodes.ofThisUser().all() : List.of();
    if (all.stream().filter(RunningMounts.Entry::isRunning).count() > 1) {
      list(all);
      return ExitCodes.DONE;
    }
    RunningMounts.Entry node = ChosenMount.of(directory);
    Map<String, @Nullable Object> status = node.control().askForJson(ControlCommand.STATUS);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(status));
      } else {
        StatusText.print(Json.convert(status, NodeStatus.class), verbose, out);
      }
      out.flush();
    }
    return ExitCodes.DONE;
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
        + CommandHints.command(running ? "status" : "umount", node.mountPoint());
  }
}
