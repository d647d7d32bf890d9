package io.regionfs.copy.archive.snapshot;

import static java.util.stream.Collectors.toSet;

import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files whose bytes change while their size stays. It reads each twice, because no
 * attribute shows a store into a mapping.
 */
public final class Overwrites {
  private final int root;
  private final Workers workers;
  private final Map<String, Reading> first;

  private record Reading(long size, long checksum) {}

  /** Reads the files for the first time. The caller closes {@code root}. */
  public Overwrites(int root, Collection<String> names, Workers workers) throws IOException {
    this.root = root;
    this.workers = workers;
    this.first = read(names);
  }

  /** Reads the files again, and returns the names of those that were overwritten. */
  public Set<String> sinceStart() throws IOException {
    Map<String, Reading> second = read(first.keySet());
    return second.keySet().stream()
        .filter(name -> isOverwrite(first.get(name), second.get(name)))
        .collect(toSet());
  }

  private static boolean isOverwrite(@Nullable Reading before, @Nullable Reading after) {
    return before != null && after != null && before.size == after.size && !before.equals(after);
  }

  private Map<String, Reading> read(Collection<String> names) throws IOException {
    Map<String, Reading> readings = new ConcurrentHashMap<>();
    workers.forEach(
        names,
        name -> {
          try (HeldFile file = new TornFile(root, SavedFile.open(root, name))) {
            readings.put(name, new Reading(file.size(), file.reader().readRest().checksum()));
          } catch (FileChangedException | SystemCallException e) {
            // It is gone, shorter or lost. The next snapshot finds that.
          }
        });
    return readings;
  }
}
