package io.regionfs.copy.persist;

import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.RawNames;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Files that other programs have put into a target whose generations have none. They may be the
 * checkpoints of a job that has run without RegionFS so far, and no job loads them.
 *
 * @param keys sorted
 */
public record ForeignFiles(List<String> keys) {
  /** As patterns of {@link Exclusions}, all that RegionFS puts into a target. */
  public static final List<String> OWN = List.of("/files", "/manifests", "/plans", "/current");

  /** A target may be the top of a large tree, and each start of a job would wait for all of it. */
  private static final int MOST_NAMES = 100_000;

  /** The first generation of a job is empty, and shows only that the target can be written. */
  public static ForeignFiles of(PersistTarget target) throws IOException {
    Optional<Generation> newest = Generation.newest(target);
    boolean isUnused =
        newest.isEmpty()
            || newest.get().manifest().filter(one -> one.files().isEmpty()).isPresent();
    return new ForeignFiles(
        isUnused ? target.otherKeys(MOST_NAMES).stream().sorted().toList() : List.of());
  }

  public List<String> matching(Exclusions markers) {
    return keys.stream().filter(key -> markers.matches(RawNames.of(key))).toList();
  }
}
