package io.regionfs.jobs;

import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.agent.AgentCall;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The hosts that work for a stage-out. What one of them leaves unanswered goes to the others, so
 * each call must be safe to repeat. For one thread.
 */
final class RemainingHosts {
  /** A file that hangs would otherwise stop one host after the other. */
  private static final int ATTEMPTS = 3;

  private final Agents agents;
  private final List<String> hosts;
  private final Map<String, String> lost = new LinkedHashMap<>();

  RemainingHosts(Agents agents, List<String> hosts) {
    this.agents = agents;
    this.hosts = new ArrayList<>(hosts);
  }

  /** The hosts that were given up, with the reasons. */
  Map<String, String> lost() {
    return lost;
  }

  /**
   * Calls one host.
   *
   * @throws CommandException if none has answered
   */
  <Q, R> Agents.Results<R> any(String step, AgentCall<Q, R> call, Q request)
      throws InterruptedException {
    for (int attempt = 0; attempt < ATTEMPTS && !hosts.isEmpty(); attempt++) {
      String host = hosts.get(0);
      Agents.Results<R> results = each(step, List.of(host), call, any -> request);
      if (!lost.containsKey(host)) {
        return results;
      }
    }
    throw new CommandException("no host has answered while " + step);
  }

  /**
   * Divides the items among the hosts, and returns those for which none has answered.
   *
   * @param onResults gets the answers of each attempt
   */
  <Q, R> List<StagingMessages.Item> share(
      String step,
      List<StagingMessages.Item> items,
      AgentCall<Q, R> call,
      Function<List<StagingMessages.Item>, Q> request,
      Consumer<Agents.Results<R>> onResults)
      throws InterruptedException {
    List<StagingMessages.Item> left = items;
    for (int attempt = 0; attempt < ATTEMPTS && !hosts.isEmpty() && !left.isEmpty(); attempt++) {
      List<String> asked = List.copyOf(hosts);
      List<List<StagingMessages.Item>> shares = Shares.of(left, asked.size());
      Function<String, List<StagingMessages.Item>> shareOf =
          host -> shares.get(asked.indexOf(host));
      onResults.accept(each(step, asked, call, shareOf.andThen(request)));
      left = asked.stream().filter(lost::containsKey).map(shareOf).flatMap(List::stream).toList();
    }
    return left;
  }

  /** The results lack the hosts that have not answered. */
  private <Q, R> Agents.Results<R> each(
      String step, List<String> asked, AgentCall<Q, R> call, Function<String, Q> request)
      throws InterruptedException {
    Agents.Results<R> results = agents.each(step, asked, call, request);
    Map<String, String> refusals = new LinkedHashMap<>();
    results
        .failures()
        .forEach((host, reason) ->
            (results.silent().contains(host) ? lost : refusals).put(host, reason));
    hosts.removeAll(lost.keySet());
    return new Agents.Results<>(results.replies(), refusals);
  }
}
