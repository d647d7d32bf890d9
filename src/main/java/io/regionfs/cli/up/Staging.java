package io.regionfs.cli.up;

import io.regionfs.admin.CommandException;
import io.regionfs.cli.up.agent.AgentCall;
import io.regionfs.cli.up.agent.TreeCopy;
import io.regionfs.daemon.state.Directories;
import io.regionfs.model.Counts;
import io.regionfs.model.Sizes;
import io.regionfs.posix.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Copies between the cluster and a directory outside. Every host that sees the same directory as
 * this process copies a share: a host's local directory of the same name is left alone.
 *
 * @param hosts those that copy
 */
record Staging(Agents agents, Path outside, List<String> hosts) {
  private static final int ATTEMPTS = 3;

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
          "cannot read --stage-in " + source + ": " + Directories.reason(e), e);
    }
  }

  /** Makes the directory if it is missing. */
  static Staging to(Path target, Agents agents, List<String> hosts) throws InterruptedException {
    try {
      if (!Files.isDirectory(target)) {
        Files.createDirectories(target);
      }
      Path marker = Files.createTempDirectory(target, ".regionfs-up-");
      try {
        return checked(new Staging(agents, target, sharing(marker, agents, hosts)), "--stage-out");
      } finally {
        Files.delete(marker);
      }
    } catch (IOException e) {
      throw new CommandException(
          "cannot write to --stage-out " + target + ": " + Directories.reason(e), e);
    }
  }

  private static List<String> sharing(Path directory, Agents agents, List<String> hosts)
      throws IOException, InterruptedException {
    AgentCall.Text own = new AgentCall.Text(TreeCopy.fingerprint(directory));
    Map<String, AgentCall.Text> seen =
        agents
            .each(
                "looking for the directory", hosts, AgentCall.FINGERPRINT, host -> text(directory))
            .replies();
    return hosts.stream().filter(host -> own.equals(seen.get(host))).toList();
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

  void copyIn(String mountPoint) throws InterruptedException {
    copy(outside, Path.of(mountPoint), false);
  }

  /** Returns when all is on the disk. */
  void copyOut(String mountPoint) throws InterruptedException {
    copy(Path.of(mountPoint), outside, true);
  }

  private void copy(Path from, Path to, boolean lastCopy) throws InterruptedException {
    AgentCall.Source source = new AgentCall.Source("" + from, lastCopy);
    AgentCall.Tree tree = agents.one("listing files", hosts.get(0), AgentCall.LIST, source);
    for (String cache : tree.caches()) {
      agents.reporter().say(cache + " is a cache, and is left out: its origin has the files");
    }
    List<List<AgentCall.Item>> shares = TreeCopy.shares(tree.files(), hosts.size());
    String amount =
        "%s (%s)"
            .formatted(
                Counts.files(tree.files().size() + (long) tree.directories().size()),
                Sizes.format(tree.files().stream().mapToLong(AgentCall.Item::bytes).sum()));
    Map<String, String> warnings = new LinkedHashMap<>();
    copyFiles(
            "copying " + amount,
            lastCopy,
            host ->
                new AgentCall.Copy(
                    "" + from, "" + to, shares.get(hosts.indexOf(host)), lastCopy, false))
        .forEach((host, warning) -> warnings.put(host, warning.text()));
    if (!tree.directories().isEmpty()) { // last, for their times and for those that are read-only
      List<AgentCall.Item> all = List.of(new AgentCall.Item(0, false, tree.directories()));
      AgentCall.Copy request = new AgentCall.Copy("" + from, "" + to, all, lastCopy, true);
      String warning =
          agents.one("copying directories", hosts.get(0), AgentCall.COPY, request).text();
      warnings.merge(hosts.get(0), warning, (first, second) -> first.isEmpty() ? second : first);
    }
    agents.reporter().say(warnings);
    agents
        .reporter()
        .say(
            "copied %s from %s to %s on %s"
                .formatted(amount, from, to, Counts.of(hosts.size(), "host")));
  }

  /** In a last copy, the failure of one host does not keep the others from saving their shares. */
  private Map<String, AgentCall.Text> copyFiles(
      String step, boolean lastCopy, Function<String, AgentCall.Copy> request)
      throws InterruptedException {
    if (!lastCopy) {
      return agents.all(step, hosts, AgentCall.COPY, request);
    }
    Agents.Results<AgentCall.Text> results = agents.each(step, hosts, AgentCall.COPY, request);
    agents.check(results.failures());
    return results.replies();
  }

  /**
   * The absolute path of a directory for staging.
   *
   * @throws IllegalArgumentException if it and the mount point contain each other
   */
  static Path directory(String option, Path given, String mountPoint) {
    Path path = given.toAbsolutePath().normalize();
    Path real = resolved(path);
    Path mount = Directories.mountPoint(Path.of(mountPoint), MountTable.now());
    if (path.startsWith(mountPoint) || real.startsWith(mount) || mount.startsWith(real)) {
      throw new IllegalArgumentException(
          "%s %s overlaps the mount point %s: give a directory beside it"
              .formatted(option, given, mountPoint));
    }
    return path;
  }

  /** Without symbolic links, as far as the path exists. */
  private static Path resolved(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException e) {
      Path parent = path.getParent();
      return parent == null ? path : resolved(parent).resolve(path.getFileName());
    }
  }
}
