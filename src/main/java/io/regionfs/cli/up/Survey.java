package io.regionfs.cli.up;

import io.regionfs.admin.CommandException;
import io.regionfs.cli.up.agent.AgentCall;
import io.regionfs.cli.up.agent.ClusterPlan;
import java.io.IOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What the hosts have at a mount point. Only they know: a note may be out of date.
 *
 * @param unreachable the hosts without an agent, with the reasons
 */
record Survey(Map<String, AgentCall.Found> found, Map<String, String> unreachable) {

  /** Asks these hosts, and all members of the clusters that they name. */
  static Survey of(Agents agents, Collection<String> hosts)
      throws IOException, InterruptedException {
    Survey survey = new Survey(new LinkedHashMap<>(), new LinkedHashMap<>());
    Set<String> next = new LinkedHashSet<>(hosts);
    while (!next.isEmpty()) {
      Agents.Results<AgentCall.Found> results = agents.open(next);
      survey.found.putAll(results.replies());
      survey.unreachable.putAll(results.failures());
      survey.plans(survey.found.keySet()).forEach(plan -> next.addAll(plan.hosts()));
      next.removeAll(survey.found.keySet());
      next.removeAll(survey.unreachable.keySet());
    }
    return survey;
  }

  private Stream<ClusterPlan> plans(Collection<String> hosts) {
    return hosts.stream()
        .flatMap(host -> Stream.ofNullable(found.get(host)))
        .flatMap(one -> Stream.ofNullable(one.plan()));
  }

  /**
   * The cluster that these hosts have.
   *
   * @throws CommandException if they have several
   */
  Optional<ClusterPlan> clusterOn(Collection<String> hosts) {
    List<String> ids = plans(hosts).map(ClusterPlan::id).distinct().toList();
    if (ids.size() > 1) {
      throw new CommandException(
          "%s and %s have different clusters at this mount point: end one with 'regionfs down --hosts'"
              .formatted(
                  String.join(",", hostsOf(ids.get(0))), String.join(",", hostsOf(ids.get(1)))));
    }
    return ids.stream().findFirst().flatMap(this::cluster);
  }

  /** The newest plan of a cluster. Within a revision, members are only ever added. */
  Optional<ClusterPlan> cluster(String id) {
    return plans(found.keySet())
        .filter(plan -> plan.id().equals(id))
        .max(
            Comparator.comparingInt((ClusterPlan plan) -> plan.history().revision())
                .thenComparingInt(plan -> plan.members().size()));
  }

  /** A member outside of a job does not note the job. */
  boolean isOfJob(String id) {
    return plans(hostsOf(id)).anyMatch(plan -> !plan.job().isEmpty());
  }

  /** The hosts that have answered and have this cluster. */
  List<String> hostsOf(String id) {
    return found.keySet().stream()
        .filter(host -> plans(List.of(host)).anyMatch(plan -> plan.id().equals(id)))
        .toList();
  }

  /** Those of these hosts whose processes all run. */
  List<String> running(Collection<String> hosts) {
    return hosts.stream()
        .filter(host -> Stream.ofNullable(found.get(host)).anyMatch(AgentCall.Found::runs))
        .toList();
  }

  /** Those of these hosts that have a mount, also if their replica has ended. */
  List<String> mounted(Collection<String> hosts) {
    return hosts.stream()
        .filter(host -> Stream.ofNullable(found.get(host)).anyMatch(AgentCall.Found::mounted))
        .toList();
  }

  /** Whether too many replicas have lost their state for a majority to return. */
  boolean hasLostService(ClusterPlan plan) {
    List<String> members = hostsOf(plan.id());
    long lost =
        plan.replicas().stream()
            .map(ClusterPlan.Replica::host)
            .filter(
                host ->
                    Stream.ofNullable(found.get(host))
                        .anyMatch(one -> !one.hasReplica() || !members.contains(host)))
            .count();
    return 2 * lost > plan.replicas().size();
  }

  Map<String, String> unreachableOf(Collection<String> hosts) {
    Map<String, String> some = new LinkedHashMap<>(unreachable);
    some.keySet().retainAll(hosts);
    return some;
  }
}
