package io.regionfs.jobs;

import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.HostAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;

/**
 * Finds the links that all hosts have beside a chosen one. Transfers are split evenly, so a further
 * link must be as fast as the first on each host. It must also have its own interface and subnet
 * there: the kernel sends all packets for one subnet through one interface.
 */
final class FurtherLinks {
  /** With the first. Each link costs a node connections and threads for each of its peers. */
  static final int MOST_LINKS = 8;

  private FurtherLinks() {}

  /**
   * For a new cluster, in the order of the first host's interfaces.
   *
   * @param failed choices that are not worth another probe
   */
  static List<NetworkChoice> beside(
      NetworkChoice first, Map<String, List<HostAddress>> hosts, List<NetworkChoice> failed) {
    List<HostAddress> models = new ArrayList<>(hosts.values().iterator().next());
    models.sort(Comparator.comparing(HostAddress::interfaceName));
    List<NetworkChoice> links = new ArrayList<>(List.of(first));
    for (HostAddress model : models) {
      like(model, links, hosts)
          .filter(link -> !failed.contains(link) && links.size() < MOST_LINKS)
          .ifPresent(links::add);
    }
    return List.copyOf(links.subList(1, links.size()));
  }

  /**
   * For hosts that join a cluster. Nodes match their links by position, so the result ends before
   * the first link of the cluster that one of the hosts lacks.
   */
  static List<NetworkChoice> ofMembers(
      NetworkChoice first, Map<String, List<HostAddress>> hosts, ClusterPlan plan) {
    List<ClusterPlan.Member> members =
        plan.members().stream().filter(member -> hosts.containsKey(member.host())).toList();
    List<NetworkChoice> links = new ArrayList<>(List.of(first));
    int count = members.stream().mapToInt(member -> member.furtherIps().size()).min().orElse(0);
    for (int place = 0; place < count; place++) {
      String ip = members.get(0).furtherIps().get(place);
      Optional<NetworkChoice> link =
          hosts.getOrDefault(members.get(0).host(), List.of()).stream()
              .filter(address -> address.ip().equals(ip))
              .findFirst()
              .flatMap(model -> like(model, links, hosts));
      if (link.isEmpty()) {
        break;
      }
      links.add(link.get());
    }
    return List.copyOf(links.subList(1, links.size()));
  }

  /**
   * The addresses in the model's subnet; or, where routers join the hosts, those of the interface
   * with its name. The second needs a card of known speed: each host of Kubernetes has a bridge
   * with the same name and a subnet of its own.
   */
  private static Optional<NetworkChoice> like(
      HostAddress model, List<NetworkChoice> taken, Map<String, List<HostAddress>> hosts) {
    boolean rdma = taken.get(0).rdma();
    BiPredicate<String, HostAddress> free = (host, address) -> fits(address, host, taken);
    BiPredicate<String, HostAddress> switched =
        (host, address) -> address.network().equals(model.network());
    BiPredicate<String, HostAddress> routed =
        (host, address) ->
            address.megabits() > 0 && address.interfaceName().equals(model.interfaceName());
    return NetworkChoice.where(hosts, free.and(switched), rdma)
        .or(() -> NetworkChoice.where(hosts, free.and(routed), rdma));
  }

  private static boolean fits(HostAddress address, String host, List<NetworkChoice> taken) {
    boolean rdma = taken.get(0).rdma();
    HostAddress first = taken.get(0).addressOf(host);
    return !address.tunnel()
        && !first.tunnel()
        && address.megabits() == first.megabits()
        && address.ip().contains(":") == first.ip().contains(":")
        && (address.rdma() || !rdma)
        && taken.stream().noneMatch(link -> overlap(address, link.addressOf(host), rdma));
  }

  private static boolean overlap(HostAddress one, HostAddress other, boolean rdma) {
    return one.interfaceName().equals(other.interfaceName())
        || one.network().equals(other.network())
        || (rdma && one.device().equals(other.device()));
  }
}
