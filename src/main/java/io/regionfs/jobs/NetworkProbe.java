package io.regionfs.jobs;

import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.RdmaOptions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of all hosts to reach their {@link Neighbours}, over a first link and further ones.
 * For one thread.
 */
final class NetworkProbe {
  private final NetworkChoice first;
  private final List<NetworkChoice> further;
  private final String token = UUID.randomUUID().toString();
  private final Map<String, AgentCall.Ports> ports = new LinkedHashMap<>();
  private final List<Map<String, String>> furtherFailures = new ArrayList<>();

  NetworkProbe(NetworkChoice first, List<NetworkChoice> further) {
    this.first = first;
    this.further = further;
    further.forEach(any -> furtherFailures.add(new LinkedHashMap<>()));
  }

  /**
   * Returns the hosts on which the first link fails, with their reasons.
   *
   * @param rdma null for TCP
   * @param lockedFor for how many hosts the locked memory has to suffice
   */
  Map<String, String> run(Agents agents, @Nullable RdmaOptions rdma, int lockedFor)
      throws InterruptedException {
    Set<String> hosts = first.addresses().keySet();
    Agents.Results<AgentCall.Ports> listening =
        agents.each(
            "choosing ports",
            hosts,
            AgentCall.LISTEN,
            host ->
                new AgentCall.Listen(
                    first.ipOf(host), NetworkChoice.ipsOf(host, further), token, rdma, lockedFor));
    if (!listening.failures().isEmpty()) {
      return listening.failures();
    }
    ports.putAll(listening.replies());
    for (String host : hosts) {
      noteFailures(host, links().mapToObj(link -> answerOf(host, link).failure()).toList());
    }
    Map<String, List<String>> neighbours = Neighbours.of(hosts, hosts);
    Agents.Results<AgentCall.Reached> reached =
        agents.each(
            "testing the network",
            hosts,
            AgentCall.REACH,
            host -> reach(Objects.requireNonNull(neighbours.get(host))));
    reached.replies().forEach((host, reply) -> noteFailures(host, reply.furtherFailures()));
    return reached.failures();
  }

  private IntStream links() {
    return IntStream.range(0, further.size());
  }

  private void noteFailures(String host, List<String> byLink) {
    for (int link = 0; link < byLink.size(); link++) {
      if (!byLink.get(link).isEmpty()) {
        furtherFailures.get(link).put(host, byLink.get(link));
      }
    }
  }

  private AgentCall.Reach reach(List<String> neighbours) {
    return new AgentCall.Reach(
        token,
        neighbours.stream().map(host -> peer(host, first, portsOf(host).token())).toList(),
        links().mapToObj(link -> peersOn(link, neighbours)).toList());
  }

  /** None if a host cannot even listen on this link. */
  private List<AgentCall.Peer> peersOn(int link, List<String> neighbours) {
    if (!failuresOf(link).isEmpty()) {
      return List.of();
    }
    return neighbours.stream()
        .map(host -> peer(host, further.get(link), answerOf(host, link).token()))
        .toList();
  }

  private AgentCall.Peer peer(String host, NetworkChoice link, AgentCall.@Nullable LentToken lent) {
    return new AgentCall.Peer(host, link.ipOf(host), portsOf(host).node(), lent);
  }

  private AgentCall.FurtherLink answerOf(String host, int link) {
    return portsOf(host).further().get(link);
  }

  private AgentCall.Ports portsOf(String host) {
    return Objects.requireNonNull(ports.get(host));
  }

  /** The ports that the agents hold. */
  Map<String, AgentCall.Ports> ports() {
    return ports;
  }

  /** The hosts on which a further link fails, with their reasons. The first further link is 0. */
  Map<String, String> failuresOf(int link) {
    return furtherFailures.get(link);
  }
}
