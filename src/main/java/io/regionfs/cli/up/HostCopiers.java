package io.regionfs.cli.up;

import io.regionfs.cli.persist.PersistTargets;
import io.regionfs.jobs.Agents;
import io.regionfs.jobs.Launcher;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.CopierThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The copiers that {@code run} has on its other hosts. A host without one only makes passes slower.
 * For one thread.
 */
final class HostCopiers {
  /** What an agent behind ssh lacks to reach a bucket as this process does. */
  private static final Pattern FORWARDED = Pattern.compile("AWS_\\w+|(?i:(https?|no)_proxy)");

  private final Agents agents;
  private final List<String> hosts;
  private final Agents.Step starting;

  private HostCopiers(Agents agents, List<String> hosts, Agents.Step starting) {
    this.agents = agents;
    this.hosts = hosts;
    this.starting = starting;
  }

  /** The variables that the agents need for these targets. */
  static Map<String, String> variables(Collection<String> targets) {
    Map<String, String> variables = new HashMap<>(System.getenv());
    boolean hasBucket = targets.stream().anyMatch(PersistTargets::isUrl);
    variables.keySet().removeIf(name -> !hasBucket || !FORWARDED.matcher(name).matches());
    return variables;
  }

  /**
   * Does not wait for them. A copier that fails is reported at once.
   *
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
    List<CopierThreads.Job> jobs = new ArrayList<>();
    targets.forEach(
        (path, target) -> jobs.add(new CopierThreads.Job(path.toString(), target, bucketOptions)));
    return new HostCopiers(
        agents,
        hosts,
        agents.begin(
            "starting the copiers",
            hosts,
            AgentCall.START_COPIERS,
            new CopierThreads.Wanted(jobs)));
  }

  /** Returns when each takes orders or has failed. */
  void await() throws InterruptedException {
    starting.await();
  }

  /** A copier that is not reached ends with its agent. */
  void end() throws InterruptedException {
    var _ = agents.each("ending the copiers", hosts, AgentCall.END_COPIERS, host -> Agents.NOTHING);
  }
}
