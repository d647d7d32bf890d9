package io.regionfs.jobs;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkLock;
import java.io.IOException;
import java.time.Duration;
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
public record Survey(Map<String, AgentCall.Found> found, Map<String, String> unreachable) {
  private static final String WAITING = "letting another command finish";

  /** The wait for a host that no lasting cluster has: {@code run} holds its hosts until it ends. */
  static final Duration BRIEF = Duration.ofSeconds(10);

  /**
   * Asks these hosts, and all members of the clusters that they name. Waits for other commands on
   * them, so the result holds until the agents end.
   */
  public static Survey of(Agents agents, Collection<String> hosts)
      throws IOException, InterruptedException {
    Survey survey = new Survey(new LinkedHashMap<>(), new LinkedHashMap<>());
    Set<String> next = new LinkedHashSet<>(hosts);
    while (!next.isEmpty()) {
      survey.add(agents.open(next));
      survey.awaitTurn(agents);
      survey.plans(survey.found.keySet()).forEach(plan -> next.addAll(plan.hosts()));
      next.removeAll(survey.found.keySet());
      next.removeAll(survey.unreachable.keySet());
    }
    return survey;
  }

  private void add(Agents.Results<AgentCall.Found> results) {
    found.putAll(results.replies());
    found.keySet().removeAll(results.failures().keySet());
    unreachable.putAll(results.failures());
  }

  /**
   * While a command waits for a host, it holds only hosts with smaller names. So one of several
   * commands gets them all.
   */
  private void awaitTurn(Agents agents) throws InterruptedException {
    for (Optional<String> busy = firstBusy(); busy.isPresent(); busy = firstBusy()) {
      String awaited = busy.get();
      List<String> later =
          found.keySet().stream().filter(host -> host.compareTo(awaited) > 0).toList();
      var _ = agents.each(WAITING, later, AgentCall.UNLOCK, host -> Agents.NOTHING);
      awaitHost(agents, awaited);
      add(agents.each(WAITING, later, AgentCall.LOCK, host -> Agents.NOTHING));
    }
  }

  private Optional<String> firstBusy() {
    return found.entrySet().stream()
        .filter(host -> !host.getValue().busy().isEmpty())
        .map(Map.Entry::getKey)
        .min(Comparator.naturalOrder());
  }

  private void awaitHost(Agents agents, String host) throws InterruptedException {
    String holder = "";
    Duration waited = Duration.ZERO;
    for (var now = found.get(host); now != null && !now.busy().isEmpty(); now = found.get(host)) {
      waited = (now.busy().equals(holder) ? waited : Duration.ZERO).plus(AgentCall.Found.LOCK_WAIT);
      holder = now.busy();
      if (waited.compareTo(BRIEF) >= 0 && plans(List.of(host)).allMatch(ClusterPlan::provisional)) {
        add(new Agents.Results<>(Map.of(), Map.of(host, holder)));
        return;
      } else if (waited.equals(BRIEF)) {
        agents.reporter().say(Map.of(host, "still waiting: " + holder));
      } else if (waited.compareTo(WorkLock.PATIENCE) >= 0) {
        agents.check(Map.of(host, holder));
      }
      add(agents.each(WAITING, List.of(host), AgentCall.LOCK, one -> Agents.NOTHING));
    }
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
  public Optional<ClusterPlan> clusterOn(Collection<String> hosts) {
    List<String> ids = plans(hosts).map(ClusterPlan::id).distinct().toList();
    if (ids.size() > 1) {
      throw new CommandException(
          "%s and %s have different clusters at this mount point: stop one with 'regionfs down --hosts'"
              .formatted(
                  String.join(",", hostsOf(ids.get(0))), String.join(",", hostsOf(ids.get(1)))));
    }
    return ids.stream().findFirst().flatMap(this::cluster);
  }

  /** The newest plan of a cluster. Within a revision, members are only ever added. */
  public Optional<ClusterPlan> cluster(String id) {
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
  public List<String> hostsOf(String id) {
    return found.keySet().stream()
        .filter(host -> plans(List.of(host)).anyMatch(plan -> plan.id().equals(id)))
        .toList();
  }

  /** Those of these hosts whose processes all run. */
  public List<String> running(Collection<String> hosts) {
    return hosts.stream()
        .filter(host -> Stream.ofNullable(found.get(host)).anyMatch(AgentCall.Found::runs))
        .toList();
  }

  /** Those of these hosts that have a mount, also if their replica has ended. */
  public List<String> mounted(Collection<String> hosts) {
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
            .filter(host ->
                Stream.ofNullable(found.get(host))
                    .anyMatch(one -> !one.hasReplica() || !members.contains(host)))
            .count();
    return 2 * lost > plan.replicas().size();
  }

  public Map<String, String> unreachableOf(Collection<String> hosts) {
    Map<String, String> some = new LinkedHashMap<>(unreachable);
    some.keySet().retainAll(hosts);
    return some;
  }
}
