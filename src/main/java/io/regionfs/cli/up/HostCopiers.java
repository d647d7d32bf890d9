package io.regionfs.cli.up;

import io.regionfs.cli.persist.Targets;
import io.regionfs.temporary.Agents;
import io.regionfs.temporary.Launcher;
import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.CopierProcesses;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The copiers that {@code run} has on its other hosts. A host without one only makes passes slower.
 */
record HostCopiers(Agents agents, List<String> hosts) {
  /** What an agent behind ssh lacks to reach a bucket as this process does. */
  private static final Pattern FORWARDED = Pattern.compile("AWS_\\w+|(?i:(https?|no)_proxy)");

  /**
   * @param targets by directory
   */
  static HostCopiers start(
      Agents agents, List<String> lenders, Map<Path, String> targets, List<String> bucketOptions)
      throws IOException, InterruptedException {
    List<String> hosts = new ArrayList<>();
    for (String host : lenders) {
      if (!targets.isEmpty() && !Launcher.isThisHost(host)) {
        hosts.add(host);
      }
    }
    Map<String, String> variables = new HashMap<>(System.getenv());
    boolean hasBucket = targets.values().stream().anyMatch(Targets::isUrl);
    variables.keySet().removeIf(name -> !hasBucket || !FORWARDED.matcher(name).matches());
    var wanted =
        new CopierProcesses.Wanted(
            targets.entrySet().stream()
                .map(pair -> List.of(pair.getKey().toString(), pair.getValue()))
                .toList(),
            bucketOptions,
            variables);
    agents
        .reporter()
        .say(
            agents
                .each("starting the copiers", hosts, AgentCall.START_COPIERS, host -> wanted)
                .failures());
    return new HostCopiers(agents, hosts);
  }

  /** A copier that is not reached ends with its agent. */
  void end() throws InterruptedException {
    var unused =
        agents.each("ending the copiers", hosts, AgentCall.END_COPIERS, host -> Agents.NOTHING);
  }
}
