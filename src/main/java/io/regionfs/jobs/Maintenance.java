package io.regionfs.jobs;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.jobs.agent.Agent;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import io.regionfs.jobs.agent.WorkLock;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What {@code drain} and {@code umount} do about the metadata replicas of a cluster of {@code up}.
 *
 * <p>A drain succeeds only if its host may reboot together with all other drained hosts. So the
 * host must have no replica, and get none: the host is marked as drained first, and the plan is
 * then read under the lock that every {@link MetaReplicaMover} holds.
 */
public final class Maintenance {
  private final Reporter reporter;

  /** Null: the plan is a note, which misses the changes that were made from other hosts. */
  private final RunningMounts.@Nullable Entry member;

  private ClusterPlan plan;

  /** Whether the plan is known to tell if the drained host has a replica. */
  private boolean confirmed;

  Maintenance(ClusterPlan plan, RunningMounts.@Nullable Entry member, Reporter reporter) {
    this.plan = plan;
    this.member = member;
    this.reporter = reporter;
  }

  /** Empty if {@code up} has not started this node. */
  public static Optional<Maintenance> of(RunningMounts.Entry node, Reporter reporter) {
    return UpDeployment.planOf(node.stateDirectory())
        .map(plan -> new Maintenance(plan, node, reporter));
  }

  /**
   * Moves the replica off a host whose files have been drained, and says how the host returns.
   *
   * @param emptied whether all of its files have moved
   * @throws CommandException if a reboot of the host may lose the files
   */
  public void afterDrain(String name, boolean emptied) throws InterruptedException {
    String filesOnly = System.getenv(Agent.FILES_ONLY);
    if (!canMove() && !Agent.LEAVING.equals(filesOnly)) {
      checkFixedReplica(name);
    }
    if (!canMove() || filesOnly != null) {
      return;
    }
    awaitOtherCommands();
    String failure = member == null || replicaOf(name).isPresent() ? move(List.of(name)) : "";
    if (replicaOf(name).isPresent()) {
      throw staying(name, failure);
    } else if (!failure.isEmpty() && !confirmed) {
      throw new CommandException(
          "cannot tell whether " + name + " runs a metadata replica: " + failure);
    } else if (!failure.isEmpty()) {
      reporter.say("the other metadata replicas stay as they are: " + failure);
    }
    String host = plan.hostNamed(name).orElse(null);
    if (emptied && host != null) {
      // After a reboot, the host and the note may both have forgotten the cluster.
      List<String> hosts = List.of(host, plan.replicas().get(0).host());
      reporter.say(
          "to bring %s back after its unmount or reboot, run: %s"
              .formatted(name, CommandHints.command(plan.arguments("up", hosts).toArray())));
    }
  }

  /** A command that has not seen the drain may be giving the host a replica. */
  private void awaitOtherCommands() throws InterruptedException {
    if (member == null || !canMove()) {
      return;
    }
    WorkDirectory work = WorkDirectory.ofNode(member.stateDirectory()).orElseThrow(this::ended);
    try (WorkLock lock = new WorkLock(work)) {
      if (!lock.tryLock(Survey.BRIEF)) {
        reporter.say("still waiting: " + lock.refusal());
        if (!lock.tryLock(WorkLock.PATIENCE)) {
          throw new CommandException(lock.refusal());
        }
      }
      if (work.plan().isEmpty()) {
        work.delete(); // the lock has made it again
      }
      plan = work.plan().orElseThrow(this::ended);
    } catch (IOException e) {
      throw new CommandException(DefaultDirectories.explain(e), e);
    }
  }

  private CommandException ended() {
    return new CommandException(plan.mountPoint() + " has been taken down meanwhile");
  }

  /** Other replicas that are a majority do not suffice: a later drain may remove one of them. */
  private CommandException staying(String name, String failure) {
    String again = CommandHints.command("drain", name, plan.mountPoint());
    if (failure.isEmpty()) {
      return new CommandException(
          risk(name) + ". No other host is up and not drained: bring one back, and run: " + again);
    }
    reporter.say("the metadata replica has not moved: " + failure);
    return new CommandException(
        risk(name) + ". Fix that, or go to the host of 'up', and run: " + again);
  }

  /**
   * Replicas that never move need a majority on hosts that are not drained. A member checks that.
   */
  private void checkFixedReplica(String name) {
    if (member == null || replicaOf(name).isEmpty()) {
      return;
    }
    NodeStatus status = member.control().ask(ControlCommand.STATUS);
    long staying =
        status.nodes().stream()
            .filter(host ->
                host.alive()
                    && !host.drained()
                    && !host.fabric().isEmpty()
                    && !host.name().equals(name))
            .flatMap(host -> replicaOf(host.name()).stream())
            .filter(replica ->
                status.metadata().replicas().stream()
                    .anyMatch(one -> one.id() == replica.id() && one.reachable()))
            .count();
    String text = risk(name) + ". It cannot move in a cluster of 'run' or of a Slurm job";
    if (2 * staying <= plan.replicas().size()) {
      throw new CommandException(
          text + ", so do not reboot this host. A plain 'regionfs umount' leaves it running");
    }
    reporter.say(text);
  }

  /** Starts the replicas again that the cluster has lacked while the host was drained. */
  public void afterUndo() throws InterruptedException {
    if (System.getenv(Agent.FILES_ONLY) != null) {
      return;
    }
    awaitOtherCommands();
    if (member == null || plan.replicas().size() != plan.history().wantedReplicas()) {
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
                    CommandHints.command(plan.arguments("up", List.of(replica.host())).toArray()),
                    CommandHints.command("umount", "--drain", plan.mountPoint()));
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
    ClusterPlan.Access access = HostRequest.DEFAULTS.access(Optional.of(plan));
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
      MetaReplicaMover started =
          new MetaReplicaMover(
              new MetaReplicaAgents(agents, members, survey.unreachable()), plan, hosts);

      try {
        started.run();
      } finally {
        plan = started.plan();
        confirmed = started.knowsVoters() || (!hosts.isEmpty() && members.containsAll(hosts));
        updateNote();
      }
      return "";
    } catch (IOException e) {
      return DefaultDirectories.explain(e);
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
