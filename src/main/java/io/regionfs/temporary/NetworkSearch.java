package io.regionfs.temporary;

import io.regionfs.admin.CommandException;
import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.ClusterPlan;
import io.regionfs.temporary.agent.HostAddress;
import io.regionfs.verbs.disni.FabricRequest.Wish;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Collectors;

/** Tries the {@link NetworkChoice}s until all hosts reach each other. */
record NetworkSearch(Agents agents, ClusterRequest options, Optional<ClusterPlan> running) {

  /** A choice that works, and the ports that the agents hold. */
  record Found(NetworkChoice choice, Map<String, AgentCall.Ports> ports) {
    AgentCall.Ports portsOf(String host) {
      return Objects.requireNonNull(ports.get(host));
    }
  }

  Found among(Map<String, AgentCall.Examined> hosts) throws InterruptedException {
    Wish wish =
        running
            .map(plan -> plan.network().rdma() ? Wish.VERBS : Wish.SOFT)
            .orElse(options.fabric());
    Map<String, String> failures = Map.of();
    List<NetworkChoice> choices = NetworkChoice.candidates(usable(hosts, wish), wish);
    for (NetworkChoice choice : choices) {
      String token = UUID.randomUUID().toString();
      Map<String, AgentCall.Ports> ports =
          agents.all(
              "choosing ports",
              hosts.keySet(),
              AgentCall.LISTEN,
              host -> new AgentCall.Listen(choice.ipOf(host), token, choice.rdma()));
      List<AgentCall.Peer> peers =
          ports.entrySet().stream()
              .map(
                  one ->
                      new AgentCall.Peer(
                          one.getKey(),
                          choice.ipOf(one.getKey()),
                          one.getValue().node(),
                          one.getValue().token()))
              .toList();
      agents.reporter().say(failures); // why the last choice is given up
      failures =
          agents
              .each(
                  "testing the network",
                  hosts.keySet(),
                  AgentCall.REACH,
                  host -> new AgentCall.Reach(token, peers))
              .failures();
      if (failures.isEmpty()) {
        if (choices.size() > 1 && hosts.size() > 1) {
          agents.reporter().say(choice.reason());
        }
        return new Found(choice, ports);
      }
    }
    agents.check(failures);
    throw new CommandException(
        "some hosts have no address of their own: check that no two names mean the same host");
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
                "has no RDMA device that can be used: see 'regionfs doctor' there, or start the cluster with --fabric soft");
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
