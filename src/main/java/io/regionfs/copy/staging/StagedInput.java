package io.regionfs.copy.staging;

import io.regionfs.base.JsonTuple;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivePaths;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * What a stage-in has put into the cluster. The stage-out compares with it to find what the job has
 * changed. The hosts of the metadata replicas store it as JSON: components keep their names.
 *
 * @param directory the source, without symbolic links; empty: nothing was staged in
 * @param versions by name, as in {@link StagingMessages}
 */
public record StagedInput(String directory, Map<String, Version> versions) {
  public static final StagedInput NONE = new StagedInput("", Map.of());

  /**
   * A file right after the stage-in.
   *
   * @param modified in nanoseconds since 1970
   * @param digest see {@link FileVersions}
   */
  public record Version(long modified, long digest) implements JsonTuple {
    /** Of a file that was not staged in. */
    static final Version NONE = new Version(Long.MIN_VALUE, 0);

    /** Whether a file outside of the cluster is this version, as far as its time tells. */
    boolean has(FileStat file) {
      return file.modifiedNanos() == modified;
    }
  }

  /** The part below a subdirectory, with names that are relative to it. */
  public StagedInput below(String subdirectory) {
    if (subdirectory.isEmpty() || directory.isEmpty()) {
      return this;
    }
    String prefix = "./" + RawNames.of(subdirectory) + "/";
    Map<String, Version> part = new HashMap<>();
    versions.forEach((name, version) -> {
      if (name.startsWith(prefix)) {
        part.put("./" + name.substring(prefix.length()), version);
      } else if (prefix.equals(name + "/")) {
        part.put(".", version);
      }
    });
    return new StagedInput(directory + "/" + subdirectory, part);
  }

  /** The versions of the names that a later listing lacks. */
  public Map<String, Version> missingIn(StagingMessages.Tree tree) {
    Map<String, Version> missing = new HashMap<>(versions);
    tree.files().forEach(item -> item.names().forEach(missing::remove));
    tree.directories().forEach(missing::remove);
    missing.remove(".");
    return missing;
  }

  /** The versions of those of these names and of their directories that were staged in. */
  public Map<String, Version> versionsOf(Stream<String> names) {
    Map<String, Version> some = new HashMap<>();
    names
        .flatMap(ArchivePaths::upwards)
        .filter(versions::containsKey)
        .forEach(name -> some.put(name, versions.get(name)));
    return some;
  }
}
