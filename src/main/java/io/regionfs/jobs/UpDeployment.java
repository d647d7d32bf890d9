package io.regionfs.jobs;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.ManualDeployment;
import io.regionfs.daemon.admin.Remedy;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/**
 * A cluster of {@code up} or {@code run}, as one of its nodes sees it. Its remedies work on the
 * members and on the host of {@code up}. The plan is read for each, because hosts are added.
 *
 * @param state the node's state directory
 * @param byHand has the remedies for hosts that {@code up} has not started
 * @param lastPlan outlasts a cleaning of /tmp
 */
public record UpDeployment(Path state, Deployment byHand, AtomicReference<ClusterPlan> lastPlan)
    implements Deployment {
  /** Empty if {@code up} has not started the node with this state directory. */
  public static Optional<UpDeployment> of(Path state) {
    // The host of up knows the mount point only as it was typed, with its symbolic links.
    return planOf(state)
        .map(plan ->
            new UpDeployment(
                state,
                new ManualDeployment(Path.of(plan.mountPoint())),
                new AtomicReference<>(plan)));
  }

  static Optional<ClusterPlan> planOf(Path state) {
    Optional<WorkDirectory> work = WorkDirectory.ofNode(state);
    try {
      return work.isPresent() ? work.get().plan() : Optional.empty();
    } catch (IOException | CommandException e) {
      return Optional.empty(); // up and down report it, and umount must still work
    }
  }

  /** The arguments with which {@code up} restarts this node; empty in a cluster of {@code run}. */
  public Optional<List<String>> restartArguments() {
    return planOf(state)
        .filter(plan -> !plan.provisional())
        .map(plan -> plan.arguments("up", ownHost(plan)));
  }

  private List<String> ownHost(ClusterPlan plan) {
    return plan.hosts().stream()
        .filter(host -> WorkDirectory.ofMember(plan, host).node().equals(state))
        .toList();
  }

  @Override
  public boolean choosesRestart() {
    return true;
  }

  @Override
  public List<Path> directories() {
    return List.of(Objects.requireNonNull(state.getParent()));
  }

  @Override
  public String plan() {
    planOf(state).ifPresent(lastPlan::set);
    return Json.write(Objects.requireNonNull(lastPlan.get()));
  }

  @Override
  public String command(String... words) {
    return byHand.command(words);
  }

  @Override
  public Remedy startHost(String name) {
    return planOf(state)
        .flatMap(plan ->
            plan.hostNamed(name).map(host -> up(plan, "to start its daemon again", List.of(host))))
        .orElseGet(() -> byHand.startHost(name));
  }

  @Override
  public Remedy startReplicas() {
    return planOf(state)
        .map(plan -> up(plan, "to restart or replace the replicas that have ended", List.of()))
        .orElseGet(byHand::startReplicas);
  }

  /** Names this host too, because the others may have forgotten the cluster in a reboot. */
  private Remedy up(ClusterPlan plan, String purpose, List<String> hosts) {
    if (plan.provisional()) {
      return Remedy.of(
          "'regionfs run' restarts no host and no replica: stop its command, and run it again");
    }
    List<String> named = Stream.concat(hosts.stream(), ownHost(plan).stream()).distinct().toList();
    return new Remedy(
        purpose + (plan.job().isEmpty() ? "" : " from within job " + plan.job()),
        "regionfs " + ShellQuoting.command(plan.arguments("up", named).toArray()));
  }

  @Override
  public Remedy readLog(String name) {
    return planOf(state)
        .flatMap(plan -> plan.hostNamed(name).map(host -> WorkDirectory.ofMember(plan, host)))
        .map(work -> Remedy.of("on " + name + ", see " + work.node().resolve(LaunchSpec.LOG_FILE)))
        .orElseGet(() -> byHand.readLog(name));
  }

  @Override
  public Remedy addMemory(String name) {
    return Remedy.of(
        restartArguments().isPresent()
            ? "remove files, or add a host with 'regionfs up'"
            : "remove files, or give the next 'regionfs run' more --memory");
  }
}
