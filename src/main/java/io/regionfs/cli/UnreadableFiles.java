package io.regionfs.cli;

import io.regionfs.admin.FileMessages;
import io.regionfs.admin.TreeWalk;
import io.regionfs.model.FileHealth;
import io.regionfs.model.FileHealth.Bytes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;

/** Picks the files that cannot be read, by asking the hosts that should have their bytes. */
final class UnreadableFiles {
  private static final int TOGETHER = 5000;

  /**
   * @param health {@link FileHealth#AWAY} or {@link FileHealth#LOST}
   * @param host the name of a host that is away with the file; empty if the file is lost
   */
  record Unreadable(TreeWalk.Found file, FileHealth health, String host) {}

  private final Function<FileMessages.FindMissing, FileMessages.Missing> missing;
  private final Consumer<Unreadable> each;
  private final List<TreeWalk.Found> waiting = new ArrayList<>();

  /** The names of the hosts that are away. They are asked only once. */
  private final Map<Long, String> away = new HashMap<>();

  /**
   * @param missing the node's answer to which of these inodes a host does not have
   */
  UnreadableFiles(
      Function<FileMessages.FindMissing, FileMessages.Missing> missing, Consumer<Unreadable> each) {
    this.missing = missing;
    this.each = each;
  }

  void consider(TreeWalk.Found found) {
    if (found.entry().isFile() && found.entry().mayHaveBytes()) {
      waiting.add(found);
      if (waiting.size() == TOGETHER) {
        finish();
      }
    }
  }

  private static List<Long> hosts(FileMessages.Entry file) {
    List<Long> hosts = new ArrayList<>();
    if (file.stripeHosts().isEmpty()) {
      hosts.add(file.home());
    }
    hosts.addAll(file.stripeHosts());
    hosts.addAll(file.copyHosts());
    return hosts;
  }

  /** Decides about the files that were considered so far. */
  void finish() {
    Map<Long, Set<Long>> lostAt = new HashMap<>();
    ask(file -> file.stripeHosts().isEmpty() ? List.of(file.home()) : file.stripeHosts(), lostAt);
    ask(
        file -> bytes(file, file.home(), lostAt) == Bytes.PRESENT ? List.of() : file.copyHosts(),
        lostAt);
    waiting.forEach(file -> decide(file, lostAt));
    waiting.clear();
  }

  /**
   * @param hosts the hosts that are asked for a file
   */
  private void ask(Function<FileMessages.Entry, List<Long>> hosts, Map<Long, Set<Long>> lostAt) {
    Map<Long, List<Long>> byHost = new HashMap<>();
    for (TreeWalk.Found file : waiting) {
      for (long host : hosts.apply(file.entry())) {
        byHost.computeIfAbsent(host, key -> new ArrayList<>()).add(file.entry().inode());
      }
    }
    byHost.keySet().removeAll(away.keySet());
    byHost.forEach(
        (host, inodes) -> {
          FileMessages.Missing answer = missing.apply(new FileMessages.FindMissing(host, inodes));
          if (answer.away() != null) {
            away.put(host, answer.away());
          }
          lostAt.computeIfAbsent(host, key -> new HashSet<>()).addAll(answer.missing());
        });
  }

  private Bytes bytes(FileMessages.Entry file, long host, Map<Long, Set<Long>> lostAt) {
    if (away.containsKey(host)) {
      return Bytes.AWAY;
    }
    return lostAt.getOrDefault(host, Set.of()).contains(file.inode()) ? Bytes.LOST : Bytes.PRESENT;
  }

  private void decide(TreeWalk.Found found, Map<Long, Set<Long>> lostAt) {
    FileMessages.Entry file = found.entry();
    List<Long> hosts = hosts(file);
    List<Bytes> bytes = hosts.stream().map(host -> bytes(file, host, lostAt)).toList();
    FileHealth health = FileHealth.of(bytes, file.replicas(), !file.stripeHosts().isEmpty());
    if (health == FileHealth.LOST) {
      each.accept(new Unreadable(found, health, ""));
    } else if (health == FileHealth.AWAY) {
      String host = away.getOrDefault(hosts.get(bytes.indexOf(Bytes.AWAY)), "");
      each.accept(new Unreadable(found, health, host));
    }
  }
}
