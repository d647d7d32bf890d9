package io.regionfs.cli;

import io.regionfs.model.FileHealth;
import io.regionfs.model.FileHealth.Bytes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Picks the files that cannot be read, by asking the hosts that should have their bytes. */
final class UnreadableFiles {
  private static final int TOGETHER = 5000;

  /**
   * @param health {@link FileHealth#AWAY} or {@link FileHealth#LOST}
   * @param host the name of a host that is away with the file; empty if the file is lost
   */
  record Unreadable(TreeWalk.Found file, FileHealth health, String host) {}

  private final BiFunction<Long, List<Long>, Map<String, @Nullable Object>> missing;
  private final Consumer<Unreadable> each;
  private final List<TreeWalk.Found> waiting = new ArrayList<>();

  /** The names of the hosts that are away. They are asked only once. */
  private final Map<Long, String> away = new HashMap<>();

  /**
   * @param missing the node's answer to which of these inodes a host does not have
   */
  UnreadableFiles(
      BiFunction<Long, List<Long>, Map<String, @Nullable Object>> missing,
      Consumer<Unreadable> each) {
    this.missing = missing;
    this.each = each;
  }

  void consider(TreeWalk.Found found) {
    if (found.isFile() && found.mayHaveBytes()) {
      waiting.add(found);
      if (waiting.size() == TOGETHER) {
        finish();
      }
    }
  }

  private static List<Long> hosts(TreeWalk.Found file) {
    List<Long> hosts = new ArrayList<>();
    if (file.stripeHosts().isEmpty()) {
      hosts.add(file.home());
    }
    file.stripeHosts().forEach(host -> hosts.add((Long) host));
    file.copyHosts().forEach(host -> hosts.add((Long) host));
    return hosts;
  }

  /** Decides about the files that were considered so far. */
  void finish() {
    Map<Long, Set<Object>> lostAt = new HashMap<>();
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
  private void ask(Function<TreeWalk.Found, List<?>> hosts, Map<Long, Set<Object>> lostAt) {
    Map<Long, List<Long>> byHost = new HashMap<>();
    for (TreeWalk.Found file : waiting) {
      for (Object host : hosts.apply(file)) {
        byHost.computeIfAbsent((Long) host, key -> new ArrayList<>()).add(file.inode());
      }
    }
    byHost.keySet().removeAll(away.keySet());
    byHost.forEach(
        (host, inodes) -> {
          Map<String, @Nullable Object> answer = missing.apply(host, inodes);
          if (answer.get("away") instanceof String name) {
            away.put(host, name);
          }
          lostAt
              .computeIfAbsent(host, key -> new HashSet<>())
              .addAll(StatusText.list(answer, "missing"));
        });
  }

  private Bytes bytes(TreeWalk.Found file, long host, Map<Long, Set<Object>> lostAt) {
    if (away.containsKey(host)) {
      return Bytes.AWAY;
    }
    return lostAt.getOrDefault(host, Set.of()).contains(file.inode()) ? Bytes.LOST : Bytes.PRESENT;
  }

  private void decide(TreeWalk.Found file, Map<Long, Set<Object>> lostAt) {
    List<Long> hosts = hosts(file);
    List<Bytes> bytes = hosts.stream().map(host -> bytes(file, host, lostAt)).toList();
    FileHealth health = FileHealth.of(bytes, file.replicas(), !file.stripeHosts().isEmpty());
    if (health == FileHealth.LOST) {
      each.accept(new Unreadable(file, health, ""));
    } else if (health == FileHealth.AWAY) {
      String host = away.getOrDefault(hosts.get(bytes.indexOf(Bytes.AWAY)), "");
      each.accept(new Unreadable(file, health, host));
    }
  }
}
