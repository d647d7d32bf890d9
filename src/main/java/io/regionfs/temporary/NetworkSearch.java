package io.regionfs.temporary;

import io.regionfs.admin.CommandException;
import io.regionfs.model.Counts;
import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.ClusterPlan;
import io.regionfs.temporary.agent.HostAddress;
import io.regionfs.temporary.agent.RdmaOptions;
import io.regionfs.verbs.disni.FabricRequest.Wish;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/** Tries the {@link NetworkChoice}s until the hosts reach their {@link Neighbours}. */
record NetworkSearch(Agents agents, ClusterRequest options, Optional<ClusterPlan> running) {

  /** A choice that works, and the ports that the agents hold. */
  record Found(NetworkChoice choice, Map<String, AgentCall.Ports> ports) {
    AgentCall.Ports portsOf(String host) {
      return Objects.requireNonNull(ports.get(host));
    }

    private AgentCall.Peer peer(String host) {
      return new AgentCall.Peer(
          host, choice.ipOf(host), portsOf(host).node(), portsOf(host).token());
    }
  }

  Found among(Map<String, AgentCall.Examined> hosts) throws InterruptedException {
    Wish wish =
        running
            .map(plan -> plan.network().rdma() ? Wish.VERBS : Wish.SOFT)
            .orElse(options.fabric());
    Map<String, String> failures = Map.of();
    List<NetworkChoice> failed = new ArrayList<>();
    for (NetworkChoice choice : NetworkChoice.candidates(usable(hosts, wish), wish)) {
      if (!failed.isEmpty()) {
        reportFailure(failed.get(failed.size() - 1), failures);
      }
      Agents.Results<AgentCall.Ports> probed = probe(choice, wish);
      failures = probed.failures();
      if (failures.isEmpty()) {
        if (running.isEmpty()) {
          reportChoice(hosts, choice, failed);
        }
        return new Found(choice, probed.replies());
      }
      failed.add(choice);
    }
    agents.check(failures);
    throw new CommandException(
        "some hosts have no address of their own: check that no two names mean the same host");
  }

  /** A user who insists on RDMA gets it with any limit of locked memory that a node accepts. */
  private Agents.Results<AgentCall.Ports> probe(NetworkChoice choice, Wish wish)
      throws InterruptedException {
    Set<String> hosts = choice.addresses().keySet();
    String token = UUID.randomUUID().toString();
    RdmaOptions rdma = choice.rdma() ? RdmaOptions.of(options.settings(running).options()) : null;
    int count = wish == Wish.VERBS ? 1 : hosts.size();
    Agents.Results<AgentCall.Ports> ports =
        agents.each(
            "choosing ports",
            hosts,
            AgentCall.LISTEN,
            host -> new AgentCall.Listen(choice.ipOf(host), token, rdma, count));
    if (!ports.failures().isEmpty()) {
      return ports;
    }
    Found found = new Found(choice, ports.replies());
    Map<String, List<String>> neighbours = Neighbours.of(hosts, hosts);
    Agents.Results<AgentCall.Empty> reached =
        agents.each(
            "testing the network",
            hosts,
            AgentCall.REACH,
            host ->
                new AgentCall.Reach(
                    token,
                    Objects.requireNonNull(neighbours.get(host)).stream()
                        .map(found::peer)
                        .toList()));
    return new Agents.Results<>(ports.replies(), reached.failures());
  }

  /** Each host names another peer, so one host speaks for all. */
  private void reportFailure(NetworkChoice choice, Map<String, String> failures) {
    Map.Entry<String, String> first = failures.entrySet().iterator().next();
    agents
        .reporter()
        .say(
            "not using %s on %s, which fails on %s. %s: %s"
                .formatted(
                    choice.rdma() ? "RDMA" : "TCP",
                    choice.text(),
                    Counts.of(failures.size(), "host"),
                    first.getKey(),
                    first.getValue()));
  }

  private void reportChoice(
      Map<String, AgentCall.Examined> hosts, NetworkChoice choice, List<NetworkChoice> failed) {
    if (options.fabric() != Wish.SOFT && options.links().network().isEmpty()) {
      UnusedCards.line(hosts, choice, failed).ifPresent(agents.reporter()::say);
    }
    if (choice.rdma() && hosts.size() > 1) {
      Map<String, String> warnings = new LinkedHashMap<>();
      hosts.forEach((host, one) -> warnings.put(host, String.join("; ", one.rdmaWarnings())));
      agents.reporter().say(warnings);
    }
  }

  /** A member of a running cluster keeps its address. */
  private Map<String, List<HostAddress>> usable(Map<String, AgentCall.Examined> hosts, Wish wish) {
    Map<String, List<HostAddress>> usable = new LinkedHashMap<>();
    Map<String, String> failures = new LinkedHashMap<>();
    hosts.forEach(
        (host, examined) -> {
          Optional<String> kept =
              running.flatMap(plan -> plan.member(host)).map(ClusterPlan.Member::ip);
          Optional<String> wanted =
              kept.map(ip -> ip + (ip.contains(":") ? "/128" : "/32")).or(options.links()::network);
          List<HostAddress> addresses =
              examined.addresses().stream()
                  .filter(
                      one ->
                          wanted.map(network -> NetworkChoice.matches(network, one)).orElse(true))
                  .toList();
          usable.put(host, addresses);
          if (addresses.isEmpty()) {
            failures.put(
                host,
                "has no address in %s, only %s: choose another --network"
                    .formatted(wanted.orElse(""), text(examined)));
          } else if (wish == Wish.VERBS && addresses.stream().noneMatch(HostAddress::rdma)) {
            failures.put(
                host,
                "has no RDMA device that can be used%s: see 'regionfs doctor' there, or start the cluster with --fabric soft"
                    .formatted(
                        examined.unusable().stream()
                            .findFirst()
                            .map(card -> " (" + card.device() + ": " + card.reason() + ")")
                            .orElse("")));
          }
        });
    agents.check(failures);
    return usable;
  }

  private static String text(AgentCall.Examined host) {
    return host.addresses().stream()
        .map(one -> one.network() + " (" + one.interfaceName() + ")")
        .collect(Collectors.joining(", "));
  }
}
