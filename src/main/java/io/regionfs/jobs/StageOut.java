package io.regionfs.jobs;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.staging.Journals;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagedInput;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.GenericMountOptions;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The last copy of a cluster's files. It succeeds only if nothing is left to save: the mounts are
 * frozen, no program has a file open for writing, and a second listing shows nothing new. It goes
 * on after a failure, because the cluster may end before anybody can try again.
 */
public final class StageOut {
  public static final String DELETE_OPTION = "--stage-out-delete";

  private static final int MOST_NAMED = 10;
  private static final int MOST_FAILURES = 100;

  private final Staging staging;
  private final Agents agents;
  private final RemainingHosts hosts;
  private final String from;
  private final StagedInput input;
  private final boolean toSource;
  private final StagingMessages.Source source;
  private final boolean deletes;

  /** Why the stage-out has failed, for the user. */
  private final List<String> failures = new ArrayList<>();

  private StageOut(Staging staging, ClusterPlan plan, boolean deletes) throws InterruptedException {
    String subdirectory = Objects.requireNonNullElse(plan.stageOutFrom(), "");
    this.staging = staging;
    this.agents = staging.agents();
    this.hosts = new RemainingHosts(agents, staging.hosts());
    this.from = Path.of(plan.mountPoint(), subdirectory).toString();
    this.input = staging.storedInput(plan).below(subdirectory);
    this.toSource = isSource(staging.outside(), input);
    this.source =
        new StagingMessages.Source(from, plan.mountPoint(), toSource ? "" + staging.outside() : "");
    this.deletes = deletes;
  }

  /**
   * Returns when all is on the disk. The mounts stay frozen until their agents end.
   *
   * @param mounted the hosts with a mount
   * @param deletes whether the target loses the staged-in files that the job has removed
   */
  public static void run(Staging staging, ClusterPlan plan, List<String> mounted, boolean deletes)
      throws InterruptedException {
    new StageOut(staging, plan, deletes).run(mounted);
    if (plan.stageOutFrom() != null) {
      staging
          .agents()
          .reporter()
          .say("files outside of " + plan.stageOutFrom() + " are not staged out");
    }
  }

  /**
   * Programs on a host that has lost its mount write into the directory beneath. To be called when
   * the cluster has ended, so that no mount hides such files.
   *
   * @param hosts those that have an agent
   * @throws CommandException if any has such files
   */
  public static void checkMountPoints(Agents agents, ClusterPlan plan, Collection<String> hosts)
      throws InterruptedException {
    List<String> onceEmpty =
        plan.members().stream()
            .filter(member ->
                !GenericMountOptions.split(member.settings().options()).contains("nonempty"))
            .map(ClusterPlan.Member::host)
            .filter(hosts::contains)
            .toList();
    Map<String, String> strays = new LinkedHashMap<>();
    agents
        .each("looking for other files", onceEmpty, AgentCall.STRAYS, host -> Agents.NOTHING)
        .replies()
        .forEach((host, text) -> strays.put(host, text.text()));
    agents.check(strays);
  }

  /** A source that was emptied meanwhile has none of the unchanged files any more. */
  private static boolean isSource(Path target, StagedInput input) {
    try (Stream<Path> entries = Files.list(target)) {
      return !input.directory().isEmpty()
          && Files.isSameFile(target, Path.of(input.directory()))
          && entries.findAny().isPresent();
    } catch (IOException e) {
      return false; // the source is gone, or on another host
    }
  }

  private void run(List<String> mounted) throws InterruptedException {
    // Programs that still write are left undisturbed, and what they have written so far is saved.
    checkWriters(mounted);
    if (failures.isEmpty()) {
      noted(agents.each("freezing the mounts", mounted, AgentCall.FREEZE, host -> Agents.NOTHING));
      checkWriters(mounted);
    }
    try {
      StagingMessages.Tree tree = list();
      copy(tree);
      if (failures.isEmpty()) {
        checkIsAsListed(tree);
      }
      if (failures.isEmpty()) { // a renamed file is safe under its new name
        applyRemovals(tree);
      }
    } catch (CommandException e) {
      failures.add("" + e.getMessage());
    }
    addLostHosts();
    if (!failures.isEmpty()) {
      failures.subList(0, failures.size() - 1).forEach(agents.reporter()::say);
      throw new CommandException(failures.getLast());
    }
  }

  /**
   * Their unfinished copies stay in the target, so the stage-out fails even if it lacks nothing.
   */
  private void addLostHosts() {
    if (!hosts.lost().isEmpty()) {
      String rest = failures.isEmpty() ? "the other hosts have copied all files, but " : "";
      failures.addAll(Reporter.lines(hosts.lost()));
      failures.add(
          "%s%s may have left unfinished copies below %s: remove the directories .regionfs-up-* there"
              .formatted(
                  rest, Reporter.some(List.copyOf(hosts.lost().keySet())), staging.outside()));
    }
  }

  /** What cannot be listed does not keep the rest from being saved. */
  private StagingMessages.Tree list() throws InterruptedException {
    StagingMessages.Tree tree = one("listing files", AgentCall.LIST, source);
    addFailures(tree.failures());
    return tree;
  }

  private void addFailures(List<String> more) {
    more.stream().limit(MOST_FAILURES).forEach(failures::add);
    if (more.size() > MOST_FAILURES) {
      failures.add("the same for " + CountFormat.files(more.size() - MOST_FAILURES) + " more");
    }
  }

  private void checkWriters(List<String> mounted) throws InterruptedException {
    Map<String, String> writers = new LinkedHashMap<>();
    noted(agents.each("looking for programs", mounted, AgentCall.WRITERS, host -> Agents.NOTHING))
        .forEach((host, text) -> writers.put(host, text.text()));
    failures.addAll(Reporter.lines(writers));
  }

  /** Programs without a mount, and the mounts of other commands, are not frozen. */
  private void checkIsAsListed(StagingMessages.Tree copied) throws InterruptedException {
    StagingMessages.Tree now = list();
    Set<StagingMessages.Item> files = new HashSet<>(copied.files());
    Set<String> directories = new HashSet<>(copied.directories());
    List<String> late =
        Stream.concat(
                now.files().stream()
                    .filter(item -> !files.contains(item))
                    .map(item -> item.names().get(0)),
                now.directories().stream().filter(name -> !directories.contains(name)))
            .toList();
    if (!late.isEmpty()) {
      failures.add(
          "a program has made or changed %s during the stage-out: stop it"
              .formatted(Reporter.some(late.stream().map(name -> shown(from, name)).toList())));
    }
  }

  private void copy(StagingMessages.Tree tree) throws InterruptedException {
    say(tree.remarks());
    List<StagingMessages.Item> files = select(Journals.join(tree.files()), tree, false);
    Set<String> changed =
        select(Shares.items(tree.directories()), tree, true).stream()
            .map(item -> item.names().get(0))
            .collect(Collectors.toCollection(HashSet::new));
    List<String> needed = needed(tree, files, changed);
    List<String> withTop = Stream.concat(Stream.of("."), needed.stream()).toList();
    StagingMessages.Copy existing = request(Shares.together(withTop), true, tree, List.of());
    sayRemarks(noted(hosts.any("making directories", AgentCall.NARROW, existing)));
    StagingMessages.Prepared prepared =
        one(
            "making directories",
            AgentCall.PREPARE,
            new StagingMessages.Prepare(from, "" + staging.outside(), needed));
    say(prepared.remarks());
    addFailures(prepared.failures());
    changed.addAll(prepared.made());

    String amount = Staging.amount(files, changed.size());
    addUnanswered(
        hosts.share(
            "copying " + amount,
            files,
            AgentCall.COPY,
            share -> request(share, false, tree, prepared.journals()),
            results -> sayRemarks(noted(results))));
    StagingMessages.Restore modes =
        new StagingMessages.Restore("" + staging.outside(), prepared.unlocked());
    noted(hosts.any("copying directories", AgentCall.RESTORE, modes));
    // Last, for their times and for those that are read-only.
    List<String> names = tree.directories().stream().filter(changed::contains).toList();
    var last =
        new StagingMessages.Directories(
            request(Shares.together(names), true, tree, List.of()), prepared.made());
    sayRemarks(noted(hosts.any("copying directories", AgentCall.FINISH_DIRECTORIES, last)));
    if (failures.isEmpty()) {
      staging.sayCopied(amount, from, "" + staging.outside());
      sayUnchanged(unchanged(tree, files));
    }
  }

  private void addUnanswered(List<StagingMessages.Item> items) {
    addFailures(namesOf(items).map(name -> "not copied: " + shown(from, name)).toList());
  }

  private static long unchanged(StagingMessages.Tree tree, List<StagingMessages.Item> copied) {
    Set<String> names = namesOf(copied).collect(Collectors.toSet());
    return tree.files().stream()
        .filter(item -> item.names().stream().noneMatch(names::contains))
        .count();
  }

  private static Stream<String> namesOf(List<StagingMessages.Item> items) {
    return items.stream().flatMap(item -> item.names().stream());
  }

  private void applyRemovals(StagingMessages.Tree tree) throws InterruptedException {
    Map<String, StagedInput.Version> missing = input.missingIn(tree);
    if (missing.isEmpty()) {
      return;
    }
    StagingMessages.Removed removed =
        one(
            "looking for removed files",
            AgentCall.REMOVED_FILES,
            new StagingMessages.Removal(from, "" + staging.outside(), missing, deletes));
    sayFiles("removed %s, as the job has: %s", removed.deleted());
    sayFiles(
        deletes
            ? "kept %s that the job no longer has, because of changes outside or eviction: %s"
            : "kept %s that the job has removed: %s. " + DELETE_OPTION + " removes such files",
        removed.kept());
    addFailures(removed.failures());
  }

  private void sayFiles(String format, List<String> names) {
    if (!names.isEmpty()) {
      agents.reporter().say(format.formatted(CountFormat.files(names.size()), staging.some(names)));
    }
  }

  private void sayUnchanged(long count) {
    if (count > 0) {
      agents
          .reporter()
          .say("left out " + CountFormat.files(count) + " that the job has not changed");
    }
  }

  private List<StagingMessages.Item> select(
      List<StagingMessages.Item> items, StagingMessages.Tree tree, boolean directories)
      throws InterruptedException {
    if (input.versions().isEmpty()) {
      return items;
    }
    List<StagingMessages.Item> selected = new ArrayList<>();
    List<String> newer = new ArrayList<>();
    List<StagingMessages.Selected> replies = new ArrayList<>();
    addUnanswered(
        hosts.share(
            "looking for changes",
            items,
            AgentCall.SELECT,
            share -> request(share, directories, tree, List.of()),
            results -> replies.addAll(noted(results).values())));
    for (StagingMessages.Selected reply : replies) {
      selected.addAll(reply.items());
      newer.addAll(reply.newer());
    }
    say(
        newer.stream()
            .map(name -> shown("" + staging.outside(), name))
            .map(name -> name + " stays: it is newer, and the job has not changed its own")
            .toList());
    return selected;
  }

  /** The changed directories, and the parents of all that is copied. Parents come first. */
  private static List<String> needed(
      StagingMessages.Tree tree, List<StagingMessages.Item> files, Set<String> changed) {
    Set<String> needed = new HashSet<>(Set.of("."));
    Stream.concat(changed.stream(), namesOf(files).map(ArchivePaths::parent))
        .forEach(directory -> {
          String name = directory;
          while (needed.add(name)) {
            name = ArchivePaths.parent(name);
          }
        });
    return tree.directories().stream().filter(needed::contains).toList();
  }

  /**
   * @param journals those that the target has
   */
  private StagingMessages.Copy request(
      List<StagingMessages.Item> items,
      boolean directories,
      StagingMessages.Tree tree,
      List<String> journals) {
    Map<String, String> links =
        namesOf(items)
            .filter(tree.links()::containsKey)
            .collect(Collectors.toMap(name -> name, tree.links()::get));
    var versions = input.versionsOf(Stream.concat(namesOf(items), journals.stream()));
    StagingMessages.Input known =
        new StagingMessages.Input(versions, toSource, links, journals, source.mountPoint());
    return new StagingMessages.Copy(from, "" + staging.outside(), items, true, directories, known);
  }

  /** For a step without which the stage-out cannot go on. */
  private <Q, R> R one(String step, AgentCall<Q, R> call, Q request) throws InterruptedException {
    Agents.Results<R> results = hosts.any(step, call, request);
    agents.check(results.failures());
    return results.replies().values().iterator().next();
  }

  /** Notes the failures, and returns the replies of the other hosts. */
  @CanIgnoreReturnValue
  private <R> Map<String, R> noted(Agents.Results<R> results) {
    failures.addAll(Reporter.lines(results.failures()));
    return results.replies();
  }

  private void sayRemarks(Map<String, StagingMessages.Copied> replies) {
    staging.sayWarnings(replies);
    say(replies.values().stream().flatMap(reply -> reply.remarks().stream()).toList());
  }

  private void say(List<String> remarks) {
    remarks.stream().limit(MOST_NAMED).forEach(agents.reporter()::say);
    if (remarks.size() > MOST_NAMED) {
      agents
          .reporter()
          .say("the same for " + CountFormat.files(remarks.size() - MOST_NAMED) + " more");
    }
  }

  private static String shown(String directory, String name) {
    return directory + RawNames.shown(name.substring(1));
  }
}
