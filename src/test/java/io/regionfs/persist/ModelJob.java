package io.regionfs.persist;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * A training job on a {@link ModelDirectory}. Each step takes half a second. Rank N is on host N.
 */
final class ModelJob {
  enum Commit {
    RENAME,
    TRACKER,
    MARKER,
    NONE
  }

  enum Layout {
    DIRECTORIES,
    FLAT,
    IN_PLACE
  }

  final Commit commit;
  final Layout layout;
  final String marker;
  private final String top;
  private final boolean rotates;
  private final boolean hasLogs;
  private final Random random;
  private final Queue<Consumer<ModelDirectory>> steps = new ArrayDeque<>();

  /** The files of each save. Saves are numbered from 1, through all runs. */
  final List<List<String>> files = new ArrayList<>(List.of(List.of()));

  final Map<Integer, Instant> finishedAt = new HashMap<>();
  int finished;
  private int ranks;
  private long bytes;

  ModelJob(Commit commit, Layout layout, Random random) {
    this.commit = commit;
    this.layout = layout;
    this.random = random;
    marker =
        commit == Commit.MARKER
            ? "*done"
            : commit == Commit.TRACKER && random.nextBoolean() ? "latest" : "";
    top = random.nextBoolean() ? "" : "run/";
    rotates = random.nextBoolean();
    hasLogs = random.nextBoolean();
  }

  void start(ModelDirectory directory, int from) {
    steps.clear();
    finished = from;
    ranks = 1 + random.nextInt(3);
    bytes = (1L + random.nextInt(30)) << 22;
    directory.write(top + "starts/" + directory.now.getEpochSecond(), 10_000, false);
    idle(16);
  }

  private void idle(int count) {
    steps.addAll(Collections.nCopies(count, any -> {}));
  }

  void step(ModelDirectory directory) {
    if (steps.isEmpty()) {
      plan(files.size());
      idle(marker.isEmpty() ? 14 + random.nextInt(20) : random.nextInt(20));
    }
    steps.remove().accept(directory);
    if (hasLogs) {
      directory.append(top + "log", 30_000, false);
      directory.write(top + "summary.json", 5000 + random.nextInt(100), false);
      directory.write(top + "metrics.db", 64 << 20, true);
      directory.append(top + "logs/rank-1", 100, true);
      directory.get(top + "logs/rank-1").host = 1;
    }
  }

  private String prefix(int save) {
    return top
        + switch (layout) {
          case DIRECTORIES -> "step-" + save + "/";
          case FLAT -> "step-" + save + "-";
          case IN_PLACE -> "last/";
        };
  }

  private void plan(int save) {
    List<String> names = new ArrayList<>();
    files.add(names);
    String written = commit == Commit.RENAME ? top + "tmp-" + save + "/" : prefix(save);
    for (int rank = 0; rank < ranks; rank++) {
      int host = rank;
      String shard = written + "shard-" + rank;
      String state = written + "state-" + rank;
      names.addAll(List.of(prefix(save) + "shard-" + rank, prefix(save) + "state-" + rank));
      steps.add(directory -> directory.write(shard, bytes / 4, true).host = host);
      steps.add(directory -> directory.write(shard, bytes / 2, true));
      idle(marker.isEmpty() || random.nextInt(8) > 0 ? 0 : 12);
      steps.add(
          directory -> {
            directory.write(state, 100, false).save = save;
            directory.get(state).host = host;
            directory.write(shard, bytes, false).save = save;
            if (commit == Commit.NONE && host == ranks - 1) {
              finish(directory, save);
            }
          });
    }
    if (commit == Commit.RENAME) {
      steps.add(
          directory -> {
            directory.rename(top + "tmp-" + save, top + "step-" + save);
            finish(directory, save);
          });
    } else if (commit != Commit.NONE) {
      String last = commit == Commit.TRACKER ? top + "latest" : prefix(save) + "done";
      names.add(last);
      steps.add(
          directory -> {
            directory.write(last, 10, false).save = save;
            finish(directory, save);
          });
      steps.add(directory -> directory.write(prefix(save) + "step.json", 10, false));
    }
  }

  private void finish(ModelDirectory directory, int save) {
    if (rotates && layout != Layout.IN_PLACE) {
      Changes.only(directory.nodes.keySet(), name -> (name + "/").startsWith(prefix(finished)))
          .forEach(directory::remove);
    }
    finished = save;
    finishedAt.put(save, directory.now);
  }

  /** The last save that a generation has whole; 0 if there is none. */
  int lastIn(Manifest manifest) {
    return savesIn(manifest).max().orElse(0);
  }

  IntStream savesIn(Manifest manifest) {
    Map<String, Long> saves = new HashMap<>();
    manifest.files().forEach(entry -> saves.put(entry.file().name(), entry.checksum()));
    return IntStream.range(1, files.size())
        .filter(
            save ->
                files.get(save).stream().allMatch(name -> saves.getOrDefault(name, 0L) == save));
  }
}
