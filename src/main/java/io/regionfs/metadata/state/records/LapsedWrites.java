package io.regionfs.metadata.state.records;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * The write sessions that have ended without a close. Their node may go on writing, because it
 * cannot tell a lost lease from a service without a majority, and the last write of a dead process
 * may still be on its way. So these files are not settled, and thereby neither leased nor sealed.
 *
 * <pre>
 * from     to       when
 * session  lapsed   the node's lease ends, or it joins again
 * lapsed   none     the node has opened all its files again, or its host says that its process has
 *                   ended; and then the files' hosts have fenced its dead processes
 * lapsed   none     the node has left, or is forgotten
 * </pre>
 */
public final class LapsedWrites {
  /** No set is empty. */
  private final Map<Integer, TreeSet<Long>> byNode = new HashMap<>();

  void add(int node, long file) {
    byNode.computeIfAbsent(node, _ -> new TreeSet<>()).add(file);
  }

  public void end(int node, long file) {
    TreeSet<Long> files = byNode.get(node);
    if (files != null && files.remove(file) && files.isEmpty()) {
      endAll(node);
    }
  }

  public void endAll(int node) {
    byNode.remove(node);
  }

  public boolean hasFile(long file) {
    return !byNode.isEmpty() && byNode.values().stream().anyMatch(files -> files.contains(file));
  }

  boolean hasNode(int node) {
    return byNode.containsKey(node);
  }

  /** In ascending order. */
  public List<Long> filesOf(int node) {
    TreeSet<Long> files = byNode.get(node);
    return files == null ? List.of() : List.copyOf(files);
  }
}
