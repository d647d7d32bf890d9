package io.regionfs.copy.archive.snapshot;

import io.regionfs.copy.archive.ArchivePaths;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The directories in which names change without a pause. A snapshot may take their small entries at
 * other moments than the rest. For one thread.
 */
final class RestlessDirectories {
  private static final long ALWAYS_SMALL_BYTES = 64 << 10;

  private final HeldTree tree;
  private final Map<String, Integer> changedSweeps = new HashMap<>();
  private int sweeps;
  private long largestBytes;

  RestlessDirectories(HeldTree tree) {
    this.tree = tree;
  }

  void onHeld(Collection<String> names) {
    for (String name : names) {
      largestBytes = Math.max(largestBytes, tree.isDirectory(name) ? 0 : tree.bytesOf(name));
    }
  }

  /** A sweep has found these names changed. */
  void onChanged(Set<String> names) {
    sweeps++;
    onHeld(names);
    names.stream()
        .map(name -> tree.isDirectory(name) ? name : ArchivePaths.parent(name))
        .distinct()
        .forEach(directory -> changedSweeps.merge(directory, 1, Integer::sum));
  }

  private boolean isRestless(String directory) {
    return changedSweeps.getOrDefault(directory, 0) > sweeps / 4;
  }

  /** Whether all these changes concern only small entries of restless directories. */
  boolean explain(Set<String> changed) {
    return changed.stream().allMatch(name -> isRestless(name) || isInSmallEntry(name));
  }

  private boolean isInSmallEntry(String name) {
    for (String entry = name; !entry.isEmpty(); entry = ArchivePaths.parent(entry)) {
      if (isRestless(ArchivePaths.parent(entry))) {
        return tree.bytesOf(entry) <= Math.max(ALWAYS_SMALL_BYTES, largestBytes / 10);
      }
    }
    return false;
  }

  List<String> names() {
    return changedSweeps.keySet().stream().filter(this::isRestless).sorted().toList();
  }
}
