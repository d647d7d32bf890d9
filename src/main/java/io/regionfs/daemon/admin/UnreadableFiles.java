package io.regionfs.daemon.admin;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.FileHealth.Bytes;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Picks the files with a part that cannot be read, by asking the hosts that should have their
 * bytes.
 */
public final class UnreadableFiles {
  private static final int TOGETHER = 5000;

  /**
   * @param health {@link FileHealth#AWAY} or {@link FileHealth#LOST}
   * @param host the name of a host that is away with the file; empty if the file is lost
   * @param whole only parts without bytes are hurt: the file can be read, but cannot grow into them
   */
  public record Unreadable(TreeWalk.Found file, FileHealth health, String host, boolean whole) {}

  private final Function<FileMessages.FindMissing, FileMessages.Missing> missing;
  private final @Nullable UnaryOperator<String> inMount;
  private final Consumer<Unreadable> each;
  private final List<TreeWalk.Found> waiting = new ArrayList<>();

  /** The names of the hosts that are away. They are asked only once. */
  private final Map<Long, String> away = new HashMap<>();

  /**
   * @param missing the node's answer to which of these inodes a host does not have
   */
  public UnreadableFiles(
      Function<FileMessages.FindMissing, FileMessages.Missing> missing, Consumer<Unreadable> each) {
    this(missing, null, each);
  }

  /**
   * @param inMount as {@link TreeWalk#pathsInMount}; null: the node needs no paths
   */
  public UnreadableFiles(
      Function<FileMessages.FindMissing, FileMessages.Missing> missing,
      @Nullable UnaryOperator<String> inMount,
      Consumer<Unreadable> each) {
    this.missing = missing;
    this.inMount = inMount;
    this.each = each;
  }

  public void consider(TreeWalk.Found found) {
    if (found.entry().isFile() && found.entry().home() != NodeId.NONE.value()) {
      waiting.add(found);
      if (waiting.size() == TOGETHER) {
        finish();
      }
    }
  }

  /** Decides about the files that were considered so far. */
  public void finish() {
    Map<Long, Set<Long>> lostAt = new HashMap<>();
    ask((file, part) -> List.of(part.primary()), lostAt);
    ask(
        (file, part) ->
            bytes(file, part.primary(), lostAt) == Bytes.PRESENT ? List.of() : part.inSync(),
        lostAt);
    waiting.forEach(file -> decide(file, lostAt));
    waiting.clear();
  }

  /**
   * @param hosts the hosts that are asked for a part of a file
   */
  private void ask(
      BiFunction<FileMessages.Entry, ReplicaSet, List<NodeId>> hosts, Map<Long, Set<Long>> lostAt) {
    Map<Long, List<TreeWalk.Found>> byHost = new HashMap<>();
    for (TreeWalk.Found file : waiting) {
      for (ReplicaSet part : file.entry().hosts().parts()) {
        for (NodeId host : hosts.apply(file.entry(), part)) {
          List<TreeWalk.Found> files =
              byHost.computeIfAbsent((long) host.value(), key -> new ArrayList<>());
          if (file.entry().mayHaveBytes()) { // an empty file cannot be lost, but its host be away
            files.add(file);
          }
        }
      }
    }
    byHost.keySet().removeAll(away.keySet());
    byHost.forEach((host, files) -> {
      FileMessages.Missing answer = missing.apply(request(host, files));
      if (answer.away() != null) {
        away.put(host, answer.away());
      }
      lostAt.computeIfAbsent(host, key -> new HashSet<>()).addAll(answer.missing());
    });
  }

  private FileMessages.FindMissing request(long host, List<TreeWalk.Found> files) {
    return new FileMessages.FindMissing(
        host,
        files.stream().map(file -> file.entry().inode()).toList(),
        inMount == null
            ? List.of()
            : files.stream().map(TreeWalk.Found::path).map(inMount).toList());
  }

  private Bytes bytes(FileMessages.Entry file, NodeId node, Map<Long, Set<Long>> lostAt) {
    long host = node.value();
    if (away.containsKey(host)) {
      return Bytes.AWAY;
    }
    return lostAt.getOrDefault(host, Set.of()).contains(file.inode()) ? Bytes.LOST : Bytes.PRESENT;
  }

  private void decide(TreeWalk.Found found, Map<Long, Set<Long>> lostAt) {
    FileMessages.Entry file = found.entry();
    Function<NodeId, Bytes> bytes = host -> bytes(file, host, lostAt);
    FileHealth.Verdict ofBytes = FileHealth.of(file.hostsOfBytes(), bytes);
    boolean whole = !file.mayHaveBytes() || ofBytes.health().isReadable();
    FileHealth.Verdict verdict = whole ? FileHealth.of(file.hosts(), bytes) : ofBytes;
    if (!verdict.health().isReadable()) {
      each.accept(
          new Unreadable(
              found,
              verdict.health(),
              away.getOrDefault((long) verdict.host().value(), ""),
              whole));
    }
  }
}
