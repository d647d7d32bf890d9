package io.regionfs.cli.mount;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.state.RunningMounts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Tells the user what other hosts lose when a node ends. The warnings come before the unmount,
 * because it does not ask for confirmation.
 */
final class UnmountWarnings {
  private static final Duration PATIENCE = Duration.ofSeconds(8);

  private UnmountWarnings() {}

  /**
   * @param discard whether the node's files are deleted for good
   * @return lines for display; none if there is no other host, or if the node does not answer
   */
  static List<String> of(RunningMounts.Entry node, boolean discard) {
    NodeStatus status;
    try {
      status = node.control().ask(ControlCommand.STATUS.within(PATIENCE));
    } catch (CommandException e) {
      return List.of(); // it is unmounted without warnings
    }
    List<String> others =
        status.nodes().stream()
            .filter(other -> other.alive() && other.id() != status.node().id())
            .map(HostMessages.Host::name)
            .toList();
    if (others.isEmpty()) {
      return List.of();
    }
    List<String> lines = new ArrayList<>();
    String names = others.stream().limit(3).collect(Collectors.joining(", "));
    String who = "other hosts (" + names + (others.size() > 3 ? ", …)" : ")");
    if (node.ownsCluster()) {
      lines.add(
          who
              + " use the metadata service of this mount: "
              + (discard
                  ? "they lose all files"
                  : "they wait until it is mounted again with the same --state-dir and --listen"));
    }
    long files = onlyHere(status);
    if (files > 0) {
      lines.add(
          files
              + (files == 1 ? " file has its" : " files have their")
              + " bytes in this host's memory: "
              + who
              + (discard
                  ? " lose them"
                  : " cannot use them until it is mounted again (--drain moves them away first)"));
    }
    return List.copyOf(lines);
  }

  private static long onlyHere(NodeStatus status) {
    NodeStatus.Copies copies = status.copies();
    return copies != null && copies.onlyHere() != null
        ? copies.onlyHere()
        : status.regions().own() - (copies == null ? 0 : copies.copiedFiles()); // version 0.2
  }
}
