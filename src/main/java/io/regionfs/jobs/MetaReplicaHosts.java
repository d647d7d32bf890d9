package io.regionfs.jobs;

import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;

/** What {@link MetaReplicaMover} does on the hosts. A failure is a {@code CommandException}. */
interface MetaReplicaHosts {
  /** See {@link AgentCall#ADOPT}. Hosts that cannot be reached are among the failures. */
  Agents.Results<AgentCall.Adopted> publish(ClusterPlan plan) throws InterruptedException;

  AgentCall.Service service(ClusterPlan plan) throws InterruptedException;

  String freeAddress(ClusterPlan plan, String host) throws InterruptedException;

  /** Starts the host's joining replica, unless it runs. */
  void start(ClusterPlan plan, String host) throws InterruptedException;

  /** Returns why the change may not be done, or an empty text. */
  String change(AgentCall.Change change) throws InterruptedException;

  /** Waits until every client that reaches the service has renewed its lease. */
  void pause() throws InterruptedException;

  void say(String text);
}
