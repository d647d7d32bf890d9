package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.daemon.state.RunningMounts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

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
    Map<String, @Nullable Object> status;
    try {
      status = node.control().askForJson(ControlCommand.STATUS.within(PATIENCE));
    } catch (CommandException e) {
      return List.of(); // it is unmounted without warnings
    }
    Object self = StatusText.map(status, "node").get("id");
    List<String> others =
        status.get("nodes") instanceof List<?> nodes
            ? nodes.stream()
                .filter(other -> other instanceof Map<?, ?> one && isOther(one, self))
                .map(other -> String.valueOf(((Map<?, ?>) other).get("name")))
                .toList()
            : List.of();
    if (others.isEmpty()) {
      return List.of();
    }
    List<String> lines = new ArrayList<>();
    String names = others.stream().limit(3).collect(Collectors.joining(", "));
    String who = "other hosts (" + names + (others.size() > 3 ? ", …)" : ")");
    if (node.ownsCluster()) {
      lines.add(
          who
              + " use the metadata that this node keeps: "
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
    return lines;
  }

  private static long onlyHere(Map<?, ?> status) {
    Map<?, ?> copies = StatusText.map(status, "copies");
    return copies.get("onlyHere") instanceof Long files
        ? files
        : StatusText.number(StatusText.map(status, "regions"), "own") // a node of version 0.2
            - StatusText.number(copies, "copiedFiles");
  }

  private static boolean isOther(Map<?, ?> node, @Nullable Object self) {
    return Boolean.TRUE.equals(node.get("alive"))
        && !String.valueOf(node.get("id")).equals(String.valueOf(self));
  }
}
