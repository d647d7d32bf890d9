package io.regionfs.jobs.agent;

import io.regionfs.copy.staging.DirectoryStamp;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.copy.staging.TargetTree;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The directories that a stage-out has made or unlocked, and that have not got their modes yet. The
 * agent stores them, or the next attempt would take them for the user's own, and keep their modes.
 * They are stored as JSON: components keep their names.
 *
 * @param stamps of those directories. One without a stamp is never opened to other users
 */
public record UnfinishedDirectories(
    String target,
    List<String> made,
    List<StagingMessages.Mode> unlocked,
    List<DirectoryStamp> stamps) {
  static final UnfinishedDirectories NONE =
      new UnfinishedDirectories("", List.of(), List.of(), List.of());

  /** Prepares the directories, adds those of an interrupted attempt, and stores them all. */
  static StagingMessages.Prepared prepare(
      WorkDirectory work, StagingMessages.Prepare request, Runnable progress) throws IOException {
    try (TargetTree target = new TargetTree(request.target())) {
      UnfinishedDirectories stored = work.unfinished();
      List<String> remarks = new ArrayList<>();
      // First, because a new subdirectory hides a chmod of its parent.
      UnfinishedDirectories earlier =
          stored.target.equals(request.target())
              ? stored.withoutTakenOver(target, request.source(), remarks, progress)
              : NONE;
      StagingMessages.Prepared now = target.prepare(request.directories(), progress);
      remarks.addAll(now.remarks());
      List<String> made =
          Stream.concat(earlier.made.stream(), now.made().stream()).distinct().toList();
      List<StagingMessages.Mode> unlocked =
          Stream.concat(earlier.unlocked.stream(), now.unlocked().stream())
              .distinct()
              .sorted(Comparator.comparing(StagingMessages.Mode::name))
              .toList();
      List<DirectoryStamp> stamps = new ArrayList<>();
      for (String name :
          Stream.concat(made.stream(), unlocked.stream().map(StagingMessages.Mode::name))
              .toList()) {
        DirectoryStamp.of(target, name).ifPresent(stamps::add);
        progress.run();
      }
      try {
        work.store(new UnfinishedDirectories(request.target(), made, unlocked, stamps));
      } catch (IOException e) { // the files matter more
        remarks.add("an interruption would leave new directories private: " + e.getMessage());
      }
      return new StagingMessages.Prepared(made, unlocked, remarks, now.failures(), now.journals());
    }
  }

  /** Leaves out the directories that the user has replaced, changed or filled. */
  private UnfinishedDirectories withoutTakenOver(
      TargetTree tree, String source, List<String> remarks, Runnable progress) {
    Map<String, DirectoryStamp> byName = new HashMap<>();
    stamps.forEach(stamp -> byName.put(stamp.name(), stamp));
    List<String> untouched = new ArrayList<>();
    List<String> kept = new ArrayList<>();
    for (String name : made) {
      DirectoryStamp stamp = byName.get(name);
      if (stamp != null && stamp.isUntouchedIn(tree, source)) {
        untouched.add(name);
      } else if (tree.findIfReadable(name).isPresent()) {
        kept.add(name);
      }
      progress.run();
    }
    if (!kept.isEmpty()) {
      remarks.add(
          "%s%s may have been changed since the interrupted stage-out, and will not get the job's mode: use chmod"
              .formatted(
                  tree.shown(kept.getFirst()),
                  kept.size() == 1 ? "" : " and " + (kept.size() - 1) + " more"));
    }
    // Locking again only takes permissions away, so it needs no stamp.
    List<StagingMessages.Mode> same = new ArrayList<>();
    for (StagingMessages.Mode mode : unlocked) {
      DirectoryStamp stamp = byName.get(mode.name());
      if (stamp == null || stamp.isSameIn(tree)) {
        same.add(mode);
      }
      progress.run();
    }
    return new UnfinishedDirectories(target, untouched, same, stamps);
  }
}
