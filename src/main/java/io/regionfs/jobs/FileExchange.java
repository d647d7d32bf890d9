package io.regionfs.jobs;

import io.regionfs.daemon.monitor.activity.NodeActivity;
import io.regionfs.jobs.agent.AgentCall;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;

/** Shows that new mounts work: each writes a file, which its {@link Neighbours} read. */
final class FileExchange {
  private static final String STEP = "exchanging test files";

  private final String prefix = NodeActivity.PROBE_PREFIX + UUID.randomUUID() + "-";
  private final List<String> writers;
  private final Map<String, List<String>> sources;

  /**
   * @param writers only the new hosts: the others may be full, which is a reason to add hosts
   */
  FileExchange(List<String> hosts, List<String> writers) {
    this.writers = writers;
    this.sources = Neighbours.of(hosts, writers);
  }

  void run(Agents agents) throws InterruptedException {
    try {
      agents.all(STEP, writers, AgentCall.WRITE_PROBES, this::writtenBy);
      agents.all(STEP, sources.keySet(), AgentCall.READ_PROBES, this::readBy);
    } finally {
      agents
          .reporter()
          .say(agents.each(STEP, writers, AgentCall.REMOVE_PROBES, this::writtenBy).failures());
    }
  }

  AgentCall.Names writtenBy(String host) {
    return filesOf(List.of(host));
  }

  AgentCall.Names readBy(String host) {
    return filesOf(Objects.requireNonNull(sources.get(host)));
  }

  private AgentCall.Names filesOf(List<String> hosts) {
    return new AgentCall.Names(hosts.stream().map(host -> prefix + writers.indexOf(host)).toList());
  }
}
