package io.regionfs.jobs.agent;

import io.regionfs.copy.staging.StagingMessages;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The directories that a stage-out has made or unlocked, and that have not got their modes yet. The
 * agent stores them, or the next attempt would take them for the user's own, and keep their modes.
 * They are stored as JSON: components keep their names.
 */
public record UnfinishedDirectories(
    String target, List<String> made, List<StagingMessages.Mode> unlocked) {
  static final UnfinishedDirectories NONE = new UnfinishedDirectories("", List.of(), List.of());

  /** Adds those of an interrupted attempt to what this one has prepared, and stores them all. */
  static StagingMessages.Prepared add(
      WorkDirectory work, String target, StagingMessages.Prepared now) throws IOException {
    UnfinishedDirectories stored = work.unfinished();
    UnfinishedDirectories earlier = stored.target.equals(target) ? stored : NONE;
    var all =
        new UnfinishedDirectories(
            target,
            Stream.concat(earlier.made.stream(), now.made().stream()).distinct().toList(),
            Stream.concat(earlier.unlocked.stream(), now.unlocked().stream())
                .distinct()
                .sorted(Comparator.comparing(StagingMessages.Mode::name))
                .toList());
    List<String> remarks = new ArrayList<>(now.remarks());
    try {
      work.store(all);
    } catch (IOException e) { // the files matter more
      remarks.add("an interruption would leave new directories private: " + e.getMessage());
    }
    return new StagingMessages.Prepared(
        all.made, all.unlocked, remarks, now.failures(), now.journals());
  }
}
