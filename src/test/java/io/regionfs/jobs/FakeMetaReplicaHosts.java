package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Hosts and a Raft group in memory. A command can be interrupted between any two effects. */
final class FakeMetaReplicaHosts implements MetaReplicaHosts {
  final Map<String, ClusterPlan> plans = new TreeMap<>();
  final Set<String> drained = new HashSet<>();
  final Set<String> withoutSsh = new HashSet<>();
  final Set<String> behindFirewall = new HashSet<>();

  /** The number of the replica that runs on each host. */
  final Map<String, Integer> running = new TreeMap<>();

  final TreeSet<Integer> voters = new TreeSet<>();
  double interruptions;

  private final Set<Integer> used = new HashSet<>();
  private final Random random;
  private int leader = 1;

  /** A change that the leader goes on with after its command was interrupted. */
  private AgentCall.@Nullable Change pending;

  FakeMetaReplicaHosts(int hosts, int replicas, long seed) {
    random = new Random(seed);
    List<ClusterPlan.Replica> founders =
        IntStream.rangeClosed(1, replicas)
            .mapToObj(id -> new ClusterPlan.Replica(id, "h" + id, "h" + id, false))
            .toList();
    ClusterPlan plan =
        new ClusterPlan(
            "id",
            "/m",
            "",
            false,
            new ClusterPlan.Access(null, "/tmp"),
            new ClusterPlan.Network(false, false),
            null,
            null,
            founders,
            List.of(),
            ClusterPlan.History.ofNew(replicas));
    IntStream.rangeClosed(1, hosts).forEach(id -> plans.put("h" + id, plan));
    founders.forEach(replica -> running.put(replica.host(), replica.id()));
    voters.addAll(running.values());
    used.addAll(voters);
  }

  ClusterPlan newestPlan() {
    return plans.values().stream()
        .max(Comparator.comparingInt(plan -> plan.history().revision()))
        .orElseThrow();
  }

  void reboot(String host) {
    running.remove(host);
    drained.remove(host);
    electIfNeeded();
  }

  private void electIfNeeded() {
    List<Integer> living = voters.stream().filter(running::containsValue).toList();
    assertThat(2 * living.size())
        .as("a majority of %s in %s", voters, running)
        .isGreaterThan(voters.size());
    leader = living.contains(leader) ? leader : living.get(0);
  }

  private void passTime() throws InterruptedException {
    if (random.nextInt(8) == 0) {
      finishChange();
    }
    if (random.nextDouble() < interruptions) {
      throw new InterruptedException();
    }
  }

  private void finishChange() {
    if (pending != null) {
      int id = pending.replica().id();
      switch (pending.role()) {
        case VOTER -> voters.add(id);
        case REMOVED -> voters.remove(id);
        case LEADER -> leader = id;
      }
      pending = null;
      electIfNeeded();
    }
  }

  @Override
  public Agents.Results<AgentCall.Adopted> publish(ClusterPlan plan) throws InterruptedException {
    Agents.Results<AgentCall.Adopted> results =
        new Agents.Results<>(new HashMap<>(), new HashMap<>());
    for (String host : List.copyOf(plans.keySet())) {
      passTime();
      if (withoutSsh.contains(host)) {
        results.failures().put(host, "no ssh");
        continue;
      }
      plans.put(host, plan);
      if (plan.replicaOn(host).isEmpty() && running.containsKey(host)) {
        assertThat(voters)
            .as("only a replica that is no voter is deleted")
            .doesNotContain(running.remove(host));
      }
      boolean runs = running.containsKey(host);
      results.replies().put(host, new AgentCall.Adopted(runs, runs, ""));
    }
    return results;
  }

  @Override
  public AgentCall.Service service(ClusterPlan plan) throws InterruptedException {
    passTime();
    return new AgentCall.Service(
        leader,
        List.copyOf(voters),
        List.copyOf(running.values()),
        List.copyOf(plans.keySet()),
        List.copyOf(drained),
        false);
  }

  @Override
  public String freeAddress(ClusterPlan plan, String host) {
    return host;
  }

  @Override
  public void start(ClusterPlan plan, String host) throws InterruptedException {
    passTime();
    int id = plan.replicaOn(host).orElseThrow().id();
    if (running.putIfAbsent(host, id) == null) {
      assertThat(used.add(id)).as("number %d is new", id).isTrue();
    }
    assertThat(running).containsEntry(host, id);
  }

  @Override
  public String change(AgentCall.Change change) throws InterruptedException {
    passTime();
    if (pending != null) {
      return "busy";
    }
    if (behindFirewall.contains(change.replica().host())) {
      return MetaReplicaGroup.NOT_CAUGHT_UP;
    }
    if (change.role() == AgentCall.Role.REMOVED && voters.equals(Set.of(change.replica().id()))) {
      return "the last voter";
    }
    pending = change;
    passTime();
    finishChange();
    return "";
  }

  @Override
  public void pause() {
    finishChange();
  }

  @Override
  public void say(String text) {}
}
