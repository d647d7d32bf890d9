package io.regionfs.cli.up;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.cli.up.agent.Agent;
import io.regionfs.cli.up.agent.ClusterPlan;
import io.regionfs.cli.up.agent.WorkDirectory;
import io.regionfs.daemon.state.Directories;
import io.regionfs.daemon.state.RunningMounts;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;

/**
 * What {@code drain} and {@code umount} do about the metadata replicas of a cluster of {@code up}.
 */
public final class Maintenance {
  private final Reporter reporter;

  /** Whether the plan is a note, which misses the changes that were made from other hosts. */
  private final boolean noted;

  private ClusterPlan plan;
  private @Nullable ReplicaMover mover;

  Maintenance(ClusterPlan plan, boolean noted, CommandSpec command) {
    this.plan = plan;
    this.noted = noted;
    this.reporter = new Reporter(command);
  }

  /** Empty if {@code up} has not started this node. */
  public static Optional<Maintenance> of(RunningMounts.Entry node, CommandSpec command) {
    return UpDeployment.planOf(node.stateDirectory())
        .map(plan -> new Maintenance(plan, false, command));
  }

  /**
   * Moves the replica off a host whose files have been drained, and says how the host returns.
   *
   * @param emptied whether all of its files have moved
   * @throws CommandException if the move fails, and a reboot of the host may lose the files
   */
  public void afterDrain(String name, boolean emptied) throws InterruptedException {
    if (System.getenv(Agent.FILES_ONLY) != null) {
      return;
    }
    String failure = noted || replicaOf(name).isPresent() ? move(List.of(name)) : "";
    String host = plan.hostNamed(name).orElse(null);
    if (host == null) {
      return;
    }
    if (replicaOf(name).isPresent()) {
      reportStaying(host, failure);
    } else if (!failure.isEmpty() && mover == null) {
      throw new CommandException(
          "cannot tell whether " + name + " runs a metadata replica: " + failure);
    } else if (!failure.isEmpty()) {
      reporter.say("the other metadata replicas stay as they are: " + failure);
    }
    if (emptied && canMove() && replicaOf(name).isEmpty()) {
      // After a reboot, the host and the note may both have forgotten the cluster.
      List<String> hosts = List.of(host, plan.replicas().get(0).host());
      reporter.say(
          "to bring %s back after its unmount or reboot, run: %s"
              .formatted(name, Program.command(plan.arguments("up", hosts).toArray())));
    }
  }

  private void reportStaying(String host, String failure) {
    String name = ClusterPlan.nameOf(host);
    if (failure.isEmpty()) {
      reporter.say(
          risk(name)
              + (canMove()
                  ? ". No other host is up and not drained"
                  : ". It cannot move in a cluster of 'run' or of a Slurm job"));
      return;
    }
    reporter.say("the metadata replica has not moved: " + failure);
    String text =
        risk(name)
            + ". Fix that, or go to the host of 'up', and run: "
            + Program.command("drain", name, plan.mountPoint());
    if (mover == null || !mover.survivesWithout(host)) {
      throw new CommandException(text);
    }
    reporter.say(text);
  }

  /** Starts the replicas again that the cluster has lacked while the host was drained. */
  public void afterUndo() throws InterruptedException {
    if (System.getenv(Agent.FILES_ONLY) == null
        && (noted || plan.replicas().size() != plan.history().wantedReplicas())) {
      String failure = move(List.of());
      if (!failure.isEmpty()) {
        reporter.say("the metadata replicas stay as they are: " + failure);
      }
    }
  }

  /** Warns if the host of this node has a replica, which an unmount leaves running. */
  public void beforeUnmount(RunningMounts.Entry node) {
    for (ClusterPlan.Replica replica : plan.replicas()) {
      if (WorkDirectory.ofMember(plan, replica.host()).node().equals(node.stateDirectory())) {
        String name = ClusterPlan.nameOf(replica.host());
        String cure =
            ". To move it, run: %s && %s"
                .formatted(
                    Program.command(plan.arguments("up", List.of(replica.host())).toArray()),
                    Program.command("umount", "--drain", plan.mountPoint()));
        reporter.say(risk(name) + (canMove() && plan.members().size() > 1 ? cure : ""));
      }
    }
  }

  private String risk(String name) {
    return plan.replicas().size() < 3
        ? name + " still runs the metadata service: all files are lost if this host reboots"
        : name
            + " still runs a metadata replica: all files are lost if this host and another replica's reboot without 'regionfs up' in between";
  }

  private Optional<ClusterPlan.Replica> replicaOf(String name) {
    return plan.hostNamed(name).flatMap(plan::replicaOn);
  }

  /**
   * {@code run} keeps its agents to itself, and Slurm would end a replica with the step that has
   * started it.
   */
  private boolean canMove() {
    return !plan.provisional() && plan.job().isEmpty();
  }

  /** Returns why the replicas are not where they should be, or an empty text. */
  private String move(List<String> leaving) throws InterruptedException {
    if (!canMove()) {
      return "";
    }
    ClusterPlan.Access access = new HostOptions().access(Optional.of(plan));
    Launcher launcher = new Launcher(Launcher.Job.NONE, access.sshConfig(), Launcher.isInStep());
    try (Agents agents =
        new Agents(launcher, access.stateDirectory(), plan.mountPoint(), reporter)) {
      Survey survey = Survey.of(agents, plan.hosts());
      List<String> members = survey.hostsOf(plan.id());
      if (members.isEmpty()) {
        agents.check(survey.unreachable());
        return "no host has the cluster";
      }
      if (survey.isOfJob(plan.id())) {
        return "the cluster belongs to a Slurm job";
      }
      plan = survey.cluster(plan.id()).orElseThrow();
      Set<String> hosts =
          leaving.stream()
              .flatMap(name -> plan.hostNamed(name).stream())
              .collect(Collectors.toSet());
      ReplicaMover started =
          new ReplicaMover(new ReplicaAgents(agents, members, survey.unreachable()), plan, hosts);
      mover = started;
      try {
        started.run();
      } finally {
        plan = started.plan();
        updateNote();
      }
      return "";
    } catch (IOException e) {
      return Directories.explain(e);
    } catch (CommandException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private void updateNote() throws IOException {
    WorkDirectory note = WorkDirectory.ofNote(plan.mountPoint());
    if (note.isOurs() && note.plan().filter(old -> old.id().equals(plan.id())).isPresent()) {
      note.store(plan);
    }
  }
}
