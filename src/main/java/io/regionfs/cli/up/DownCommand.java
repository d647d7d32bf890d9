package io.regionfs.cli.up;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.Json;
import io.regionfs.jobs.Agents;
import io.regionfs.jobs.Launcher;
import io.regionfs.jobs.Reporter;
import io.regionfs.jobs.StageOut;
import io.regionfs.jobs.Staging;
import io.regionfs.jobs.Survey;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Ends a cluster of {@code up}. */
@Command(
    name = "down",
    sortOptions = false,
    description = {
      "Stop a filesystem that 'up' has started, and delete its files.",
      "%nThe command says which files will be lost, and on a terminal it asks first. It"
          + " leaves no process, mount, memory or secret on any host. It finds the hosts by"
          + " itself in a Slurm job, on the host where 'up' ran, and on the cluster's hosts."
          + " Anywhere else, you must name all hosts.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs down /mnt/regions",
      "  regionfs down /mnt/regions --stage-out ~/results   keep the files",
      "  regionfs down /mnt/regions --dry-run               what would be lost?"
    })
public final class DownCommand implements Callable<Integer> {
  static final String DELETE_HELP =
      "Let the stage-out remove the staged-in files that the job has removed, unless they"
          + " were changed outside of RegionFS.";

  private static final AgentCall.Contents UNKNOWN = new AgentCall.Contents(0, 0, false);
  private static final AgentCall.Contents NONE = new AgentCall.Contents(0, 0, true);

  @Spec private @Nullable CommandSpec spec;
  @Mixin private final HostOptions hosts = new HostOptions();

  @Option(
      names = "--stage-out",
      paramLabel = "DIR",
      description =
          "First copy the files into this directory, on all hosts in parallel. If that fails, the"
              + " cluster stays up. Default: the --stage-out of 'up'.")
  private @Nullable Path stageOut;

  @Option(
      names = "--stage-out-from",
      paramLabel = "SUBDIR",
      description =
          "Stage out only the contents of this directory of the filesystem; '.' is all of it."
              + " Default: as given to 'up'.")
  private @Nullable String stageOutFrom;

  @Option(names = StageOut.DELETE_OPTION, description = DELETE_HELP)
  private boolean stageOutDelete;

  @Option(
      names = "--discard",
      description = "Delete the files without asking, and stage nothing out.")
  private boolean discard;

  @Option(names = "--dry-run", description = "Only say what would be lost.")
  private boolean dryRun;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  private record Report(
      String mountPoint,
      List<String> hosts,
      boolean removed,
      @Nullable String stageOut,
      @Nullable String stageOutFrom,
      AgentCall.Contents lost) {}

  @Override
  public Integer call() throws IOException {
    CommandSpec command = Objects.requireNonNull(spec);
    String mountPoint = hosts.request().mountPoint();
    Optional<ClusterPlan> noted = hosts.request().knownPlan();
    List<String> named;
    Set<String> asked = new LinkedHashSet<>();
    try {
      named = hosts.request().named();
      asked.addAll(named.isEmpty() ? hosts.request().job().hosts() : named);
      if ((stageOut != null || stageOutFrom != null || stageOutDelete) && discard) {
        throw new IllegalArgumentException("--stage-out and --discard exclude each other");
      }
      stageOut = stageOut == null ? null : Staging.directory("--stage-out", stageOut, mountPoint);
      stageOutFrom =
          stageOutFrom == null ? null : Staging.subdirectory(Path.of(stageOutFrom), mountPoint);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    List<String> first = List.copyOf(asked);
    Optional<ClusterPlan> fallback = named.isEmpty() ? noted : Optional.empty();
    fallback.ifPresent(plan -> asked.addAll(plan.hosts()));
    if (asked.isEmpty()) {
      throw new CommandException(
          "this host knows no cluster of 'up' at %s: name its hosts with --hosts, or use 'regionfs umount' for a single mount"
              .formatted(mountPoint));
    }
    ClusterPlan.Access access = hosts.request().access(noted);
    Launcher launcher = new Launcher(hosts.request().jobOfSteps(), access.sshConfig(), false);
    Reporter reporter = Reporters.of(command);
    return Interruptible.run(
        reporter,
        () -> {
          Report report;
          try (Agents agents =
              new Agents(launcher, access.stateDirectory(), mountPoint, reporter)) {
            Survey survey = Survey.of(agents, asked);
            Optional<ClusterPlan> plan =
                survey.clusterOn(first).or(() -> fallback.flatMap(one -> survey.cluster(one.id())));
            if (plan.isPresent()) {
              checkIsMeant(plan.get(), survey, named, launcher.job());
              report = end(plan.get(), survey, agents);
            } else {
              agents.check(survey.unreachable());
              agents.check(otherMounts(survey));
              report = new Report(mountPoint, List.of(), false, null, null, NONE);
            }
            if (!dryRun) {
              forget(survey, plan);
            }
          }
          print(report, command.commandLine().getOut());
          return 0;
        });
  }

  /** A host finds its cluster only by the user, the host's name and the state directory. */
  private static Map<String, String> otherMounts(Survey survey) {
    Map<String, String> hosts = new LinkedHashMap<>();
    survey
        .found()
        .forEach((host, found) -> {
          if (found.mounted()) {
            hosts.put(
                host,
                "RegionFS is mounted there, but not by 'up' with this host name, user and --state-dir: give those of 'up', or run 'regionfs umount' there");
          }
        });
    return hosts;
  }

  private static void checkIsMeant(
      ClusterPlan plan, Survey survey, List<String> named, Launcher.Job job) {
    if (!job.id().isEmpty() && !plan.job().isEmpty() && !plan.job().equals(job.id())) {
      throw new CommandException(
          plan.mountPoint() + " belongs to job " + plan.job() + ", and ends with it");
    }
    List<String> members = survey.hostsOf(plan.id());
    if (!named.isEmpty() && !named.containsAll(members)) {
      throw new CommandException(
          "'down' ends the whole cluster, so name all its hosts: %s. One host leaves with 'regionfs umount --drain'"
              .formatted(String.join(",", members)));
    }
  }

  private Report end(ClusterPlan stored, Survey survey, Agents agents) throws InterruptedException {
    ClusterPlan plan =
        stored.withStageOut(
            Optional.ofNullable(stageOut).map(Path::toString), Optional.ofNullable(stageOutFrom));
    List<String> members = survey.hostsOf(plan.id());
    List<String> running = survey.running(members);
    String target = discard ? null : plan.stageOut();
    if (target == null && stageOutFrom != null) {
      throw new CommandException("--stage-out-from needs --stage-out");
    }
    if (target == null && stageOutDelete) {
      throw new CommandException(StageOut.DELETE_OPTION + " needs --stage-out");
    }
    String from = target == null ? null : plan.stageOutFrom();
    agents.reportUsers(members);
    AgentCall.Contents lost = target == null ? count(running, agents) : NONE;
    if (dryRun) {
      agents.reporter().say(survey.unreachableOf(plan.hosts()));
      return new Report(plan.mountPoint(), members, false, target, from, lost);
    }
    if (target != null) {
      stageOut(plan, Path.of(target), survey, agents);
    } else if (!lost.equals(NONE)) {
      confirm(text(lost) + " in " + plan.mountPoint() + " will be lost", agents.reporter());
    }
    Map<String, String> failures = new LinkedHashMap<>(survey.unreachableOf(plan.hosts()));
    failures.putAll(
        agents.each("unmounting", members, AgentCall.REMOVE, host -> Agents.NOTHING).failures());
    if (!failures.isEmpty()) {
      agents.reporter().say(failures);
      throw new CommandException(
          "%s is down, except on %s: when that is fixed, run: %s --discard"
              .formatted(
                  plan.mountPoint(),
                  Reporter.some(failures.keySet()),
                  CommandHints.command(plan.arguments("down", plan.hosts()).toArray())));
    }
    if (target != null) {
      StageOut.checkMountPoints(agents, plan, survey.found().keySet());
    }
    return new Report(plan.mountPoint(), members, true, target, from, lost);
  }

  private static AgentCall.Contents count(List<String> running, Agents agents)
      throws InterruptedException {
    List<String> one = running.stream().limit(1).toList();
    return agents
        .each("counting files", one, AgentCall.COUNT, host -> Agents.NOTHING)
        .replies()
        .values()
        .stream()
        .findFirst()
        .orElse(UNKNOWN);
  }

  private void stageOut(ClusterPlan plan, Path target, Survey survey, Agents agents)
      throws InterruptedException {
    List<String> members = survey.hostsOf(plan.id());
    List<String> running = survey.running(members);
    try {
      if (running.isEmpty()) {
        throw new CommandException(
            "no host has its mount: to restart them, run: "
                + CommandHints.command(plan.arguments("up", members).toArray()));
      }
      StageOut.run(
          Staging.to(target, agents, running), plan, survey.mounted(members), stageOutDelete);
      checkAreGone(survey.unreachableOf(plan.hosts()), running.get(0), agents);
    } catch (CommandException e) {
      agents.reporter().say("" + e.getMessage());
      throw new CommandException(
          "the stage-out has failed, so %s stays up with its files: fix the cause ('regionfs status' on a host reports lost files) and try again, give another --stage-out, or give them up with --discard"
              .formatted(plan.mountPoint()),
          e);
    }
  }

  /** A mount that no agent has frozen may still get files. */
  private static void checkAreGone(Map<String, String> unreachable, String member, Agents agents)
      throws InterruptedException {
    if (unreachable.isEmpty()) {
      return;
    }
    AgentCall.Names hosts = new AgentCall.Names(List.copyOf(unreachable.keySet()));
    Map<String, String> mounted = new LinkedHashMap<>(unreachable);
    mounted
        .keySet()
        .retainAll(agents.one("looking for hosts", member, AgentCall.ALIVE, hosts).names());
    mounted.replaceAll((host, reason) ->
        "its programs can still write to the mount, but it cannot be reached: " + reason);
    agents.check(mounted);
  }

  private void confirm(String loss, Reporter reporter) throws InterruptedException {
    reporter.say(loss);
    if (!discard && Processes.isInputTerminal() && !Question.isAffirmed(loss, "Delete them?")) {
      throw new CommandException("nothing was removed: --stage-out DIR keeps the files");
    }
  }

  /** Deletes this host's note, if none of its hosts has the cluster any more. */
  private void forget(Survey survey, Optional<ClusterPlan> removed) throws IOException {
    WorkDirectory note = WorkDirectory.ofNote(hosts.request().mountPoint());
    Optional<ClusterPlan> noted = note.isOurs() ? note.plan() : Optional.empty();
    if (noted.isPresent()) {
      String id = noted.get().id();
      boolean gone =
          survey.found().keySet().containsAll(noted.get().hosts()) && survey.hostsOf(id).isEmpty();
      if (gone || removed.map(ClusterPlan::id).equals(Optional.of(id))) {
        note.delete();
      }
    }
  }

  private static String text(AgentCall.Contents contents) {
    return contents.equals(UNKNOWN)
        ? "any files"
        : "%s%s (%s)"
            .formatted(
                contents.complete() ? "" : "at least ",
                CountFormat.of(contents.files(), "file"),
                SizeFormat.format(contents.bytes()));
  }

  private void print(Report report, PrintWriter out) {
    String where = CountFormat.of(report.hosts.size(), "host");
    if (json) {
      out.println(Json.write(report));
    } else if (report.hosts.isEmpty()) {
      out.println(report.mountPoint + " is not up on these hosts");
    } else if (report.removed) {
      out.println(report.mountPoint + " is down on " + where);
    } else {
      String fate =
          report.stageOut == null
              ? text(report.lost) + " would be lost"
              : "its files%s would be copied to %s"
                  .formatted(
                      report.stageOutFrom == null ? "" : " in " + report.stageOutFrom,
                      report.stageOut);
      out.println(report.mountPoint + " is up on " + where + ": " + fate);
    }
    out.flush();
  }
}
