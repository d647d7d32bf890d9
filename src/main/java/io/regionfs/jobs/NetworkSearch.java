package io.regionfs.jobs;

import io.regionfs.base.model.CountFormat;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.HostAddress;
import io.regionfs.jobs.agent.RdmaOptions;
import io.regionfs.net.verbs.disni.FabricRequest.Wish;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/** Tries the {@link NetworkChoice}s until the hosts reach their {@link Neighbours}. */
record NetworkSearch(Agents agents, ClusterRequest options, Optional<ClusterPlan> running) {

  /** The links that work, and the ports that the agents hold on all of them. */
  record Found(
      NetworkChoice choice, List<NetworkChoice> further, Map<String, AgentCall.Ports> ports) {
    AgentCall.Ports portsOf(String host) {
      return Objects.requireNonNull(ports.get(host));
    }

    ClusterPlan.Member member(String host, ClusterPlan.MountSettings settings) {
      List<String> furtherIps = NetworkChoice.ipsOf(host, further);
      return new ClusterPlan.Member(
          host, choice.ipOf(host), furtherIps, portsOf(host).node(), settings);
    }

    /** For display: 10.1.0.0/16 (eth0, 100 Gbit/s) and 2 more links (eth1, eth2). */
    String text() {
      return further.isEmpty()
          ? choice.text()
          : "%s and %s (%s)"
              .formatted(
                  choice.text(),
                  CountFormat.of(further.size(), "more link"),
                  NetworkChoice.cardsOf(further));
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
        reportFailure(failed.getLast(), failures);
      }
      List<NetworkChoice> offered = furtherLinks(choice, hosts, failed);
      boolean takesAll = !choice.rdma() || options.links().allCards() || running.isPresent();
      List<NetworkChoice> further = takesAll ? offered : List.of();
      NetworkProbe probe = new NetworkProbe(choice, further);
      failures = run(probe, choice, wish);
      if (failures.isEmpty()) {
        if (running.isEmpty()) {
          reportChoice(hosts, choice, failed);
        }
        if (further.size() < offered.size()) {
          suggestAllCards(offered);
        }
        return new Found(choice, working(further, probe), probe.ports());
      }
      failed.add(choice);
    }
    agents.check(failures);
    throw new CommandException(
        "some hosts have no address of their own: check that no two names mean the same host");
  }

  /** A user who insists on RDMA gets it with any limit of locked memory that a node accepts. */
  private Map<String, String> run(NetworkProbe probe, NetworkChoice choice, Wish wish)
      throws InterruptedException {
    RdmaOptions rdma = choice.rdma() ? RdmaOptions.of(options.settings(running).options()) : null;
    return probe.run(agents, rdma, wish == Wish.VERBS ? 1 : choice.addresses().size());
  }

  /** The links of a host alone would carry nothing. */
  private List<NetworkChoice> furtherLinks(
      NetworkChoice first, Map<String, AgentCall.Examined> hosts, List<NetworkChoice> failed) {
    Map<String, List<HostAddress>> allowed = new LinkedHashMap<>();
    hosts.forEach((host, examined) ->
        allowed.put(host, examined.addresses().stream().filter(one -> mayAdd(host, one)).toList()));
    return running
        .map(plan -> FurtherLinks.ofMembers(first, allowed, plan))
        .orElseGet(
            () -> hosts.size() > 1 ? FurtherLinks.beside(first, allowed, failed) : List.of());
  }

  private boolean mayAdd(String host, HostAddress address) {
    return running
        .flatMap(plan -> plan.member(host))
        .map(member -> member.furtherIps().contains(address.ip()))
        .or(() -> options.links().network().map(name -> NetworkChoice.matches(name, address)))
        .orElse(true);
  }

  /** Hosts that join a cluster cannot skip a link, because nodes match links by position. */
  private List<NetworkChoice> working(List<NetworkChoice> further, NetworkProbe probe) {
    List<NetworkChoice> working = new ArrayList<>();
    for (int link = 0; link < further.size(); link++) {
      if (!probe.failuresOf(link).isEmpty()) {
        reportFailure(further.get(link), probe.failuresOf(link));
      } else if (running.isEmpty() || working.size() == link) {
        working.add(further.get(link));
      }
    }
    return working;
  }

  private void suggestAllCards(List<NetworkChoice> unused) {
    agents
        .reporter()
        .say(
            "--network all would also use %s. Atomics are then RPCs, and pinned memory counts once for each card"
                .formatted(NetworkChoice.cardsOf(unused)));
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
                    CountFormat.of(failures.size(), "host"),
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
    hosts.forEach((host, examined) -> {
      Optional<String> kept =
          running.flatMap(plan -> plan.member(host)).map(ClusterPlan.Member::ip);
      Optional<String> wanted =
          kept.map(ip -> ip + (ip.contains(":") ? "/128" : "/32")).or(options.links()::network);
      List<HostAddress> addresses =
          examined.addresses().stream()
              .filter(
                  one -> wanted.map(network -> NetworkChoice.matches(network, one)).orElse(true))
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
