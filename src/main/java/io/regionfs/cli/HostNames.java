package io.regionfs.cli;

import io.regionfs.daemon.ControlClient;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.model.UserInput;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Finds the host that an argument of a command names. */
final class HostNames {
  private HostNames() {}

  /**
   * The name as the cluster of this node spells it; see {@link UserInput#hostName}.
   *
   * @param keywords what the argument may be instead of a name
   */
  static String of(String typed, RunningMounts.Entry node, String... keywords) {
    List<String> known = new ArrayList<>(List.of(keywords));
    Map<String, ?> answer =
        ControlClient.ask(node, Map.of("command", "hosts"), StatusCommand.DEADLINE);
    for (Object host : StatusText.list(answer, "hosts")) {
      if (host instanceof Map<?, ?> fields && fields.get("name") instanceof String name) {
        known.add(name);
      }
    }
    return UserInput.hostName(typed, known);
  }
}
