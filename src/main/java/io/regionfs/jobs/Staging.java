package io.regionfs.jobs;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagedInput;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.Fingerprint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Copies between the cluster and a directory outside. Every host that sees the same directory as
 * this process copies a share: a host's local directory of the same name is left alone.
 *
 * @param hosts those that copy
 */
public record Staging(Agents agents, Path outside, List<String> hosts) {
  private static final int ATTEMPTS = 3;
  private static final int MOST_NAMED = 10;

  static Staging from(Path source, Agents agents, List<String> hosts) throws InterruptedException {
    try {
      List<String> sharing = List.of();
      // Somebody may change the directory between the two looks.
      for (int i = 0; i < ATTEMPTS && sharing.isEmpty(); i++) {
        sharing = sharing(source, agents, hosts);
      }
      return checked(new Staging(agents, source, sharing), "--stage-in");
    } catch (IOException e) {
      throw new CommandException(
          "cannot read --stage-in " + source + ": " + DefaultDirectories.reason(e), e);
    }
  }

  /** Makes the directory if it is missing. */
  public static Staging to(Path target, Agents agents, List<String> hosts)
      throws InterruptedException {
    try {
      if (!Files.isDirectory(target)) {
        Files.createDirectories(target);
      }
      Path marker = Files.createTempDirectory(target, ArchivePaths.STAGE_OUT_PREFIX);
      try {
        return checked(new Staging(agents, target, sharing(marker, agents, hosts)), "--stage-out");
      } finally {
        Files.delete(marker);
      }
    } catch (IOException e) {
      throw new CommandException(
          "cannot write to --stage-out " + target + ": " + DefaultDirectories.reason(e), e);
    }
  }

  private static List<String> sharing(Path directory, Agents agents, List<String> hosts)
      throws IOException, InterruptedException {
    Fingerprint before = Fingerprint.of(directory);
    Map<String, Fingerprint> seen =
        agents
            .each(
                "looking for the directory", hosts, AgentCall.FINGERPRINT, host -> text(directory))
            .replies();
    Fingerprint after = Fingerprint.of(directory);
    return hosts.stream()
        .filter(host -> seen.containsKey(host) && seen.get(host).isBetween(before, after))
        .toList();
  }

  private static Staging checked(Staging staging, String option) {
    if (staging.hosts.isEmpty()) {
      throw new CommandException(
          "no host sees %s %s as this host does: give a directory on a shared filesystem, or run this command on one of the hosts"
              .formatted(option, staging.outside));
    }
    return staging;
  }

  private static AgentCall.Text text(Path path) {
    return new AgentCall.Text(path.toString());
  }

  /**
   * @param records whether a stage-out may follow, which has to know what was staged in
   */
  void copyIn(ClusterPlan plan, boolean records) throws InterruptedException {
    String from = outside.toString();
    String to = plan.mountPoint();
    StagingMessages.Tree tree =
        agents.one(
            "listing files", hosts.get(0), AgentCall.LIST, StagingMessages.Source.outside(from));
    if (!tree.failures().isEmpty()) {
      throw new CommandException(tree.failures().get(0));
    }
    StagingMessages.Input none = StagingMessages.Input.NONE;
    var top = new StagingMessages.Copy(from, to, Shares.items(List.of(".")), false, true, none);
    agents
        .one("looking at the mount", hosts.get(0), AgentCall.NARROW, top)
        .remarks()
        .forEach(agents.reporter()::say);
    List<List<StagingMessages.Item>> shares = Shares.of(tree.files(), hosts.size());
    Function<String, List<StagingMessages.Item>> share = host -> shares.get(hosts.indexOf(host));
    String amount = amount(tree.files(), tree.directories().size());
    Set<String> vanished = new TreeSet<>(tree.vanished());
    Consumer<Map<String, StagingMessages.Copied>> note =
        replies -> {
          sayWarnings(replies);
          replies.values().forEach(reply -> vanished.addAll(reply.vanished()));
        };
    note.accept(
        agents.all(
            "copying " + amount,
            hosts,
            AgentCall.COPY,
            host -> new StagingMessages.Copy(from, to, share.apply(host), false, false, none)));
    // Last, for their times and for those that are read-only.
    StagingMessages.Copy directories =
        new StagingMessages.Copy(from, to, Shares.together(tree.directories()), false, true, none);
    note.accept(
        agents.all(
            "copying directories", hosts.subList(0, 1), AgentCall.COPY, host -> directories));
    var all = new StagingMessages.Share(to, Shares.together(tree.names()));
    agents.all(
        "ordering change times", hosts.subList(0, 1), AgentCall.ORDER_CHANGE_TIMES, host -> all);
    if (records) {
      recordInput(plan, share, tree.directories());
    }
    sayStagedIn(tree, vanished, to);
  }

  private void sayStagedIn(StagingMessages.Tree tree, Set<String> vanished, String to) {
    if (!vanished.isEmpty()) {
      agents
          .reporter()
          .say(
              "skipped %s that vanished during the stage-in: %s"
                  .formatted(CountFormat.files(vanished.size()), some(vanished)));
    }
    String amount =
        amount(
            tree.files().stream().filter(item -> !vanished.containsAll(item.names())).toList(),
            tree.directories().stream().filter(name -> !vanished.contains(name)).count());
    sayCopied(amount, outside.toString(), to);
  }

  /** The first few of these names, as paths outside. */
  String some(Collection<String> names) {
    String first =
        names.stream()
            .sorted()
            .limit(MOST_NAMED)
            .map(name -> outside + RawNames.shown(name.substring(1)))
            .collect(Collectors.joining(", "));
    return first
        + (names.size() > MOST_NAMED ? " and " + (names.size() - MOST_NAMED) + " more" : "");
  }

  /** Each host reads the files that it has copied, which are in its own memory. */
  private void recordInput(
      ClusterPlan plan,
      Function<String, List<StagingMessages.Item>> share,
      List<String> directories)
      throws InterruptedException {
    String step = "noting the versions of the files";
    String mount = plan.mountPoint();
    StagingMessages.Share rest = new StagingMessages.Share(mount, Shares.items(directories));
    Map<String, StagedInput.Version> versions =
        new HashMap<>(agents.one(step, hosts.get(0), AgentCall.RECORD, rest).versions());
    agents
        .all(
            step,
            hosts,
            AgentCall.RECORD,
            host -> new StagingMessages.Share(mount, share.apply(host)))
        .values()
        .forEach(part -> versions.putAll(part.versions()));
    StagedInput input = new StagedInput(DefaultDirectories.resolved(outside).toString(), versions);
    agents.all(step, hostsWithInput(plan), AgentCall.STORE_INPUT, host -> input);
  }

  /** Without a record, all files count as changed. */
  StagedInput storedInput(ClusterPlan plan) throws InterruptedException {
    return storedInput(agents, hostsWithInput(plan));
  }

  static StagedInput storedInput(Agents agents, List<String> hosts) throws InterruptedException {
    for (String host : hosts) {
      StagedInput input =
          agents
              .each("looking for changes", List.of(host), AgentCall.INPUT, one -> Agents.NOTHING)
              .replies()
              .getOrDefault(host, StagedInput.NONE);
      if (!input.directory().isEmpty()) {
        return input;
      }
    }
    return StagedInput.NONE;
  }

  /** The record of the input lives as long as the metadata does. */
  static List<String> hostsWithInput(ClusterPlan plan) {
    return plan.replicaHosts();
  }

  static String amount(List<StagingMessages.Item> files, long directories) {
    return "%s (%s)"
        .formatted(
            CountFormat.files(files.size() + directories),
            SizeFormat.format(files.stream().mapToLong(StagingMessages.Item::bytes).sum()));
  }

  void sayWarnings(Map<String, StagingMessages.Copied> replies) {
    Map<String, String> warnings = new LinkedHashMap<>();
    replies.forEach((host, reply) -> warnings.put(host, reply.warning()));
    agents.reporter().say(warnings);
  }

  void sayCopied(String amount, String from, String to) {
    agents
        .reporter()
        .say(
            "copied %s from %s to %s on %s"
                .formatted(amount, from, to, CountFormat.of(hosts.size(), "host")));
  }

  /**
   * The value of {@code --stage-out-from}, relative to the mount point; empty: the mount point.
   *
   * @throws IllegalArgumentException if it is not in the mount
   */
  public static String subdirectory(Path given, String mountPoint) {
    Path path = Path.of(mountPoint).resolve(given).normalize();
    if (!path.startsWith(mountPoint)) {
      throw new IllegalArgumentException(
          "--stage-out-from %s is not in %s: give a subdirectory, such as results"
              .formatted(given, mountPoint));
    }
    return Path.of(mountPoint).relativize(path).toString();
  }

  /**
   * The absolute path of a directory for staging.
   *
   * @throws IllegalArgumentException if it and the mount point contain each other
   */
  public static Path directory(String option, Path given, String mountPoint) {
    Path path = given.toAbsolutePath().normalize();
    Path real = DefaultDirectories.resolved(path);
    Path mount = DefaultDirectories.mountPoint(Path.of(mountPoint), MountTable.now());
    if (path.startsWith(mountPoint) || real.startsWith(mount) || mount.startsWith(real)) {
      throw new IllegalArgumentException(
          "%s %s overlaps the mount point %s: give a directory beside it"
              .formatted(option, given, mountPoint));
    }
    return path;
  }
}
