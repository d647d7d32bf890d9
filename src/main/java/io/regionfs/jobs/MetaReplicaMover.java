package io.regionfs.jobs;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.AgentCall.Role;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.ClusterPlan.Replica;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Keeps the metadata replicas of a cluster of {@code up} on hosts that are not drained. Each step
 * follows from the plan and the committed voters alone, so the next command continues an
 * interrupted one. For one thread and one run.
 *
 * <table>
 *   <caption>The first row that applies is the next step</caption>
 *   <tr><td>a voter has ended<td>it is removed
 *   <tr><td>a replica is joining<td>it is added. It is not just ended, because the leader may still be adding it for an earlier command
 *   <tr><td>too few voters can stay<td>a replica with a new number joins
 *   <tr><td>a voter is on a drained host, or too many can stay<td>it is removed; a leader first hands over
 * </table>
 *
 * <p>With too few hosts for three replicas, one is kept: two would stop when either host fails.
 */
final class MetaReplicaMover {
  /** The leader refuses while it is busy with an earlier change, or has just been elected. */
  private static final int ATTEMPTS = 5;

  /** Far more than the replacement of three replicas takes. */
  private static final int MOST_STEPS = 100;

  private final MetaReplicaHosts hosts;
  private final Set<String> leaving;

  /** The hosts on which a new replica has failed. */
  private final Set<String> unfit = new HashSet<>();

  private ClusterPlan plan;
  private Agents.Results<AgentCall.Adopted> adopted = new Agents.Results<>(Map.of(), Map.of());
  private AgentCall.Service service =
      new AgentCall.Service(0, List.of(), List.of(), List.of(), List.of(), false);
  private int refusals;

  /**
   * @param plan the newest one that any host has
   * @param leaving hosts that count as drained, also if their nodes are down
   */
  MetaReplicaMover(MetaReplicaHosts hosts, ClusterPlan plan, Set<String> leaving) {
    this.hosts = hosts;
    this.plan = plan;
    this.leaving = leaving;
  }

  /** The plan as far as the run has come. */
  ClusterPlan plan() {
    return plan;
  }

  /** Whether the service has confirmed that the plan lists all voters. */
  boolean knowsVoters() {
    return !service.voters().isEmpty() && voters().count() == service.voters().size();
  }

  /**
   * Leaves replicas on drained hosts only if no other host is up.
   *
   * @throws CommandException if a step fails
   */
  void run() throws InterruptedException {
    List<Replica> before = plan.replicas();
    adopted = hosts.publish(plan);
    int steps = 0;
    do {
      if (++steps > MOST_STEPS) {
        throw new CommandException("the metadata replicas keep changing");
      }
      service = hosts.service(plan);
      updatePlan();
    } while (step());
    if (!plan.replicas().equals(before)) {
      report();
    }
    if (staying().isEmpty() && !unfit.isEmpty()) {
      throw new CommandException("no other host can run a metadata replica");
    }
  }

  private void report() {
    int wanted = plan.history().wantedReplicas();
    hosts.say(
        "the metadata service now runs on "
            + Reporter.some(voters().map(Replica::host).toList())
            + (plan.replicas().size() < wanted
                ? " alone, until %d hosts are up and not drained".formatted(wanted)
                : ""));
  }

  /**
   * Takes replicas off the plan that are no voters and cannot become any. Their hosts then delete
   * them.
   */
  private void updatePlan() throws InterruptedException {
    if (voters().count() != service.voters().size()) {
      throw new CommandException(
          "the metadata service has replicas that 'up' has not started: move them with 'regionfs meta add' and 'regionfs meta remove'");
    }
    List<Replica> listed = new ArrayList<>();
    for (Replica one : plan.replicas()) {
      if (service.voters().contains(one.id())) {
        listed.add(new Replica(one.id(), one.host(), one.listen(), false));
      } else if (one.joining()
          && !unfit.contains(one.host())
          && (answers(one) || has(one.host(), AgentCall.Adopted::hasReplica))) {
        listed.add(one);
      }
    }
    if (!listed.equals(plan.replicas())) {
      publish(listed);
    }
  }

  private void publish(List<Replica> replicas) throws InterruptedException {
    checkNodesFollow();
    plan = plan.withReplicas(replicas);
    adopted = hosts.publish(plan);
  }

  /** Returns false if nothing is left to do. */
  private boolean step() throws InterruptedException {
    Optional<Replica> ended =
        voters()
            .filter(voter -> !answers(voter) && !has(voter.host(), AgentCall.Adopted::replicaRuns))
            .findFirst();
    Optional<Replica> joining = plan.replicas().stream().filter(Replica::joining).findFirst();
    List<Replica> staying = staying();
    List<String> free = freeHosts();
    int wanted = plan.history().wantedReplicas();
    int count = staying.size() + free.size() >= wanted ? wanted : 1;
    if (ended.isPresent()) {
      change(Role.REMOVED, ended.get());
    } else if (joining.isPresent()) {
      join(joining.get().host());
    } else if (staying.size() < count && !free.isEmpty()) {
      join(free.get(0));
    } else if (!staying.isEmpty() && service.voters().size() > count) {
      removeOneExcept(staying.subList(0, count));
    } else {
      return false;
    }
    return true;
  }

  /** The voters that may stay, the best first. */
  private List<Replica> staying() {
    return voters()
        .filter(voter -> !isDrained(voter.host()))
        .sorted(
            Comparator.comparing((Replica voter) -> !answers(voter))
                .thenComparing(voter -> !service.up().contains(voter.host()))
                .thenComparing(voter -> voter.id() != service.leader()))
        .toList();
  }

  private List<String> freeHosts() {
    return service.up().stream()
        .filter(host -> !isDrained(host) && !unfit.contains(host) && plan.replicaOn(host).isEmpty())
        .toList();
  }

  private void join(String host) throws InterruptedException {
    checkNodesFollow();
    try {
      if (plan.replicaOn(host).isEmpty()) {
        Replica next =
            new Replica(plan.history().lastId() + 1, host, hosts.freeAddress(plan, host), true);
        publish(Stream.concat(plan.replicas().stream(), Stream.of(next)).toList());
      }
      if (!adopted.replies().containsKey(host)) {
        throw new CommandException(failureOf(host));
      }
      hosts.start(plan, host);
    } catch (CommandException e) {
      giveUp(host, String.valueOf(e.getMessage()));
      return;
    }
    adopted = hosts.publish(plan); // the host has the replica's state now
    change(Role.VOTER, plan.replicaOn(host).orElseThrow());
  }

  private void giveUp(String host, String reason) {
    unfit.add(host);
    hosts.say("no metadata replica can start on " + host + ": " + reason);
  }

  /** Silent voters go first, because the others have to be a majority, and the leader goes last. */
  private void removeOneExcept(List<Replica> kept) throws InterruptedException {
    Replica next =
        voters()
            .filter(voter -> !kept.contains(voter))
            .min(
                Comparator.comparing(this::answers)
                    .thenComparing(voter -> voter.id() == service.leader()))
            .orElseThrow();
    if (next.id() == service.leader()) {
      change(Role.LEADER, kept.get(0));
      return;
    }
    if (service.hasOtherClients()) {
      hosts.pause(); // they learn the new voters only from the service
    }
    change(Role.REMOVED, next);
  }

  private void change(Role role, Replica replica) throws InterruptedException {
    checkNodesFollow();
    String refusal = hosts.change(new AgentCall.Change(plan, role, replica));
    refusals = refusal.isEmpty() ? 0 : refusals + 1;
    if (refusals == ATTEMPTS) {
      // Only this answer proves that the leader has stopped adding the replica.
      if (!refusal.contains(MetaReplicaGroup.NOT_CAUGHT_UP)) {
        throw new CommandException(refusal);
      }
      refusals = 0;
      giveUp(replica.host(), "the leader does not reach it at the port after " + replica.listen());
    } else if (refusals > 0) {
      hosts.pause();
    }
  }

  /**
   * A host that is up and has missed a change could lose the service, or bring back an old plan.
   */
  private void checkNodesFollow() {
    Map<String, String> failures = new LinkedHashMap<>();
    service.up().forEach(host -> failures.put(host, failureOf(host)));
    List<String> lines = Reporter.lines(failures);
    if (!lines.isEmpty()) {
      throw new CommandException(String.join("; ", lines));
    }
  }

  private String failureOf(String host) {
    AgentCall.Adopted reply = adopted.replies().get(host);
    return reply != null
        ? reply.nodeFailure()
        : adopted.failures().getOrDefault(host, "has lost its state directory");
  }

  private Stream<Replica> voters() {
    return plan.replicas().stream().filter(replica -> service.voters().contains(replica.id()));
  }

  private boolean answers(Replica replica) {
    return service.answering().contains(replica.id());
  }

  private boolean isDrained(String host) {
    return leaving.contains(host) || service.drained().contains(host);
  }

  private boolean has(String host, Predicate<AgentCall.Adopted> property) {
    return Stream.ofNullable(adopted.replies().get(host)).anyMatch(property);
  }
}
