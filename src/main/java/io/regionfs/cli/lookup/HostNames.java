package io.regionfs.cli.lookup;

import io.regionfs.base.model.UserInput;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.state.RunningMounts;
import java.util.ArrayList;
import java.util.List;

/** Finds the host that an argument of a command names. */
public final class HostNames {
  private HostNames() {}

  /**
   * The name as the cluster of this node spells it; see {@link UserInput#hostName}.
   *
   * @param keywords what the argument may be instead of a name
   */
  public static String of(String typed, RunningMounts.Entry node, String... keywords) {
    List<String> known = new ArrayList<>(List.of(keywords));
    node.control().ask(ControlCommand.HOSTS).hosts().forEach(host -> known.add(host.name()));
    return UserInput.hostName(typed, known);
  }
}
