package io.regionfs.jobs;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Tells the user about hosts that fail while a command runs, or fall silent until its files are
 * saved. It only reports: a host that is silent may come back, and Slurm or TCP takes minutes to
 * give it up.
 */
final class HostWatch {
  private static final Duration SILENCE = AgentCall.HEARTBEAT.multipliedBy(3);

  private final Map<String, AgentLink> links;
  private final Launcher launcher;
  private final Reporter reporter;
  private final ClusterPlan plan;
  private final BooleanSupplier wanted;

  /**
   * @param wanted broken connections are reported while this is true
   */
  HostWatch(
      Map<String, AgentLink> links,
      Launcher launcher,
      Reporter reporter,
      ClusterPlan plan,
      BooleanSupplier wanted) {
    this.links = Map.copyOf(links);
    this.launcher = launcher;
    this.reporter = reporter;
    this.plan = plan;
    this.wanted = wanted;
  }

  void start() {
    links.forEach((host, link) -> link.whenBroken(reason -> reportBreak(host, reason)));
    DaemonThreads.start(this::reportSilences, "host-watch");
  }

  private void reportBreak(String host, String reason) {
    if (wanted.getAsBoolean()) {
      String fate =
          launcher.jobOf(host).isEmpty()
              ? " leaves, and tries to move its files to the other hosts: "
              : " has lost its step, and with it the files that only this host had: ";
      reporter.say(host + fate + reason);
    }
  }

  private void reportSilences() {
    Map<String, Silence> silences = new HashMap<>();
    Set<String> reported = new HashSet<>();
    try {
      while (!links.values().stream().allMatch(AgentLink::hasEnded)) {
        boolean hadMajority = !plan.lacksMajorityWithout(reported);
        links.forEach((host, link) -> {
          Silence silence = silences.computeIfAbsent(host, key -> new Silence());
          boolean silent = silence.exceeds(SILENCE, link.messages());
          if (!link.hasEnded() && (silent ? reported.add(host) : reported.remove(host))) {
            reporter.say(silent ? warning(host) : host + " answers again");
          }
        });
        if (hadMajority && plan.lacksMajorityWithout(reported)) {
          reporter.say(
              "file calls and the last copies wait for the metadata replicas on "
                  + String.join(", ", replicasAmong(reported)));
        }
        TimeUnit.MILLISECONDS.sleep(Silence.TICK_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private List<String> replicasAmong(Set<String> hosts) {
    return plan.replicaHosts().stream().filter(hosts::contains).toList();
  }

  private String warning(String host) {
    String next =
        launcher.jobOf(host).isEmpty()
            ? "check that it is up and can be reached"
            : "if it is down, Slurm notices that after its SlurmdTimeout, usually 5 minutes";
    return "%s has not answered for %d s: %s".formatted(host, SILENCE.toSeconds(), next);
  }
}
