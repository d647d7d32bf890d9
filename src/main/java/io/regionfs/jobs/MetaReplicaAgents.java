package io.regionfs.jobs;

import io.regionfs.copy.staging.StagedInput;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Reaches the hosts of the replicas through their agents.
 *
 * @param members the hosts that have an agent and the cluster; at least one
 * @param unreachable the hosts without an agent, with the reasons
 */
record MetaReplicaAgents(Agents agents, List<String> members, Map<String, String> unreachable)
    implements MetaReplicaHosts {
  /** A cache lease, within which a client renews several times. */
  private static final long PAUSE_MILLIS = 2500;

  @Override
  public Agents.Results<AgentCall.Adopted> publish(ClusterPlan plan) throws InterruptedException {
    Agents.Results<AgentCall.Adopted> results =
        agents.each("noting the metadata replicas", members, AgentCall.ADOPT, host -> plan);
    results.failures().putAll(unreachable);
    return results;
  }

  @Override
  public AgentCall.Service service(ClusterPlan plan) throws InterruptedException {
    return agents.one("asking the metadata service", members.get(0), AgentCall.SERVICE, plan);
  }

  @Override
  public String freeAddress(ClusterPlan plan, String host) throws InterruptedException {
    return agents.one("choosing ports", host, AgentCall.FREE_ADDRESS, plan).text();
  }

  /** The record of a stage-in is kept beside each replica. */
  @Override
  public void start(ClusterPlan plan, String host) throws InterruptedException {
    String step = "starting a metadata replica";
    StagedInput input =
        Staging.storedInput(
            agents, Staging.hostsWithInput(plan).stream().filter(members::contains).toList());
    if (!input.directory().isEmpty()) {
      agents.all(step, List.of(host), AgentCall.STORE_INPUT, one -> input);
    }
    agents.all(step, List.of(host), AgentCall.START_REPLICA, one -> plan);
  }

  @Override
  public String change(AgentCall.Change change) throws InterruptedException {
    return agents
        .one("changing the metadata replicas", members.get(0), AgentCall.CHANGE, change)
        .text();
  }

  @Override
  public void pause() throws InterruptedException {
    TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
  }

  @Override
  public void say(String text) {
    agents.reporter().say(text);
  }
}
