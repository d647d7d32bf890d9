package io.regionfs.cli.up;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.jobs.Agents;
import io.regionfs.jobs.JobEnd;
import io.regionfs.jobs.ServiceWatch;
import io.regionfs.jobs.StageOut;
import io.regionfs.jobs.Staging;
import io.regionfs.jobs.Startup;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * What {@code run} does with the files when its command has ended: the last pass and the stage-out.
 *
 * @param deletes whether the stage-out removes what the job has removed
 */
record LastSave(
    Startup.Cluster cluster,
    Agents agents,
    ServiceWatch service,
    PersistedDirectories persisted,
    UnsavedFiles unsaved,
    RunSummary summary,
    boolean deletes) {
  /** Returns whether all is saved. */
  boolean run(JobEnd jobEnd) throws InterruptedException {
    boolean isInJob = !cluster.plan().job().isEmpty();
    if (jobEnd.isJobEnding() && isInJob) {
      jobEnd.onFinishing(false);
      return saveAtJobEnd();
    }
    if (stageOut().isEmpty() && persisted.isEmpty()) {
      jobEnd.onFinishing(true);
      return checkUnsavedFiles();
    }
    // In a batch job, a signal warns that time is short. Nobody could repeat the stage-out then.
    jobEnd.onFinishing(!isInJob || Processes.isInputTerminal());
    return saveAndEnd();
  }

  private Optional<Path> stageOut() {
    return Optional.ofNullable(cluster.plan().stageOut()).map(Path::of);
  }

  /** A stage-out that Slurm cuts short would leave a mix of old and new files. */
  private boolean saveAtJobEnd() {
    service.close(); // the agents end the mounts in time
    if (stageOut().isPresent()) {
      say("the job is ending, so nothing is staged out: sbatch --signal warns in time");
    }
    try {
      if (persisted.finish()) {
        unsaved.warning(Optional.empty()).ifPresent(this::say);
        return stageOut().isEmpty() && !persisted.mayLackStores();
      }
      say("the job is ending, and the newest changes are not persisted");
    } catch (InterruptedException e) {
      say("interrupted");
    }
    return false;
  }

  private boolean checkUnsavedFiles() {
    try {
      agents.reportUsers(cluster.plan().hosts());
      return checkStores(cluster.plan().hosts());
    } catch (InterruptedException e) {
      return true; // the command's exit code counts
    }
  }

  /**
   * Names the files that have lost stores, and returns false if there are any. The command may have
   * computed with their zeros, so this matters also for files that nobody saves, or that are gone.
   */
  private boolean checkStores(List<String> hosts) throws InterruptedException {
    for (String host : hosts) { // any mount knows of all files
      AgentCall.Text reply =
          agents
              .each(
                  "checking mappings", List.of(host), AgentCall.LOST_STORES, any -> Agents.NOTHING)
              .replies()
              .get(host);
      if (reply != null) {
        if (!reply.text().isEmpty()) {
          say(reply.text());
        }
        return reply.text().isEmpty();
      }
    }
    return true; // no mount is left, which has been reported
  }

  /**
   * The cluster is kept first, so that neither a broken connection nor a kill loses the results.
   */
  private boolean saveAndEnd() {
    ClusterPlan plan = cluster.plan();
    boolean saved = false;
    try {
      Agents.Results<AgentCall.Empty> kept =
          agents.each("detaching", plan.hosts(), AgentCall.KEEP, host -> plan.kept());
      agents.reporter().say(kept.failures());
      List<String> mounted = List.copyOf(kept.replies().keySet());
      save(mounted);
      saved = true;
      boolean hasAllStores = checkStores(mounted);
      summary.awaitCounts();
      service.close();
      Agents.Results<AgentCall.Empty> removed =
          agents.each("unmounting", plan.hosts(), AgentCall.REMOVE, host -> Agents.NOTHING);
      agents.reporter().say(removed.failures());
      // Not earlier: a new agent removes what a killed one has left, with its files.
      agents.release(List.copyOf(kept.failures().keySet()));
      List<String> reached = new ArrayList<>(mounted);
      reached.addAll(agents.open(kept.failures().keySet()).replies().keySet());
      StageOut.checkMountPoints(agents, plan, reached);
      return hasAllStores && !persisted.mayLackStores();
    } catch (CommandException | IOException e) {
      say("" + e.getMessage());
    } catch (InterruptedException e) {
      say("interrupted");
    }
    service.close();
    if (!saved && !service.isLost()) {
      sayRemedies();
    }
    return false;
  }

  private void save(List<String> mounted) throws InterruptedException {
    ClusterPlan plan = cluster.plan();
    boolean isPersisted = persisted.finish();
    agents.reportUsers(mounted); // not earlier, or it would name this process
    if (stageOut().isPresent()) {
      List<String> lenders = cluster.hosts().stream().filter(mounted::contains).toList();
      StageOut.run(Staging.to(stageOut().get(), agents, lenders), plan, mounted, deletes);
    }
    if (!isPersisted) {
      throw new CommandException("the newest changes are not persisted");
    }
    Path stagedOut = Path.of(plan.mountPoint(), Objects.toString(plan.stageOutFrom(), ""));
    unsaved.warning(stageOut().map(any -> stagedOut)).ifPresent(this::say);
  }

  private void sayRemedies() {
    ClusterPlan plan = cluster.plan();
    String until =
        plan.job().isEmpty()
            ? ""
            : " until the job ends (at once, if 'run' is the job's last command)";
    List<String> remedies = new ArrayList<>(persisted.remedies());
    String step = remedies.isEmpty() ? "the stage-out" : "the last generation";
    List<Object> down = new ArrayList<>(plan.arguments("down", plan.hosts()));
    stageOut().ifPresent(target -> down.addAll(List.of("--stage-out", target)));
    if (deletes) {
      down.add(StageOut.DELETE_OPTION);
    }
    remedies.add(CommandHints.command(down.toArray()));
    say(
        "%s has failed, so %s stays up with its files%s. Save them with: %s"
            .formatted(step, plan.mountPoint(), until, String.join(" && ", remedies)));
  }

  private void say(String text) {
    agents.reporter().say(text);
  }
}
