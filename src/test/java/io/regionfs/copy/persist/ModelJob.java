package io.regionfs.copy.persist;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.persist.ModelDirectory.Content;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;

/**
 * A training job on a {@link ModelDirectory}. It resumes from the highest whole checkpoint that it
 * finds there. Each action takes half a second, and rank N is on host N.
 */
final class ModelJob {
  /** The layouts of the manual, and some relatives. {@code #} stands for the step. */
  enum Layout {
    TRAINER("checkpoint-#/shard-@", "checkpoint-#/trainer_state.json"),
    RANK_DIRECTORIES("step-#/rank-@/shard", "step-#/rank-0/.metadata"),
    DEEPSPEED("global_step#/shard-@", "latest"),
    MEGATRON("iter_#/mp_rank_@/shard", "latest"),
    LIGHTNING("step=#.ckpt", ""),
    LAST_CKPT("last.ckpt", ""),
    IN_PLACE("last/shard-@", "last/done"),
    RENAME("step-#/shard-@", ""),
    UNMARKED("step-#/shard-@", "");

    final String shard;
    final String marker;

    Layout(String shard, String marker) {
      this.shard = shard;
      this.marker = marker;
    }

    boolean isInPlace() {
      return !shard.contains("#");
    }
  }

  /** Its number is the content of its files. A step that is repeated gets a new number. */
  record Save(int number, int step, List<String> files) {
    boolean isWholeIn(Map<String, Content> found) {
      return files.stream()
          .allMatch(name -> found.containsKey(name) && found.get(name).save() == number);
    }
  }

  final String top;
  final boolean hasLateFile;
  final boolean hasSlowRank;
  final boolean hasLogs;
  final boolean changesFormat;

  /** A mapped replay buffer, whose rows each checkpoint counts; empty if the job has none. */
  final String buffer;

  private final int bufferHost;
  private final Map<Integer, Long> rowsBySave = new HashMap<>();
  private final Layout layout;
  private final boolean rotates;
  private final ModelDirectory directory;
  private final Queue<Runnable> actions = new ArrayDeque<>();
  private final List<Save> saves = new ArrayList<>();
  private Random random;
  private int starts;
  private int step;
  private int ranks;
  private long bytes;

  /** Between the first and the last action of a save. */
  boolean isSaving;

  /** Since the last start. */
  boolean hasBegunASave;

  /** How many of the last actions have only computed. */
  int calmActions;

  ModelJob(Layout layout, long seed, ModelDirectory directory) {
    this.layout = layout;
    this.directory = directory;
    random = new Random(seed);
    top = random.nextBoolean() ? "" : "run7/";
    rotates = random.nextBoolean();
    hasLogs = random.nextBoolean();
    hasLateFile = random.nextInt(3) == 0;
    hasSlowRank = random.nextInt(3) == 0;
    changesFormat = random.nextInt(4) == 0;
    buffer = random.nextBoolean() ? top + "buffer" : "";
    bufferHost = random.nextInt(2);
  }

  Optional<Save> lastWholeIn(Map<String, Content> found) {
    return saves.stream()
        .filter(save -> save.isWholeIn(found))
        .max(Comparator.comparingInt(Save::step));
  }

  int stepIn(Map<String, Content> found) {
    return lastWholeIn(found).map(Save::step).orElse(0);
  }

  /** How many rows of the buffer the last whole checkpoint counts. */
  long rowsCountedIn(Map<String, Content> found) {
    return lastWholeIn(found).map(save -> rowsBySave.get(save.number)).orElse(0L);
  }

  long rowsIn(Map<String, Content> found) {
    return found.getOrDefault(buffer, new Content(0, 0)).save();
  }

  /** Whether a program that trusts the highest checkpoint would fail. */
  boolean findsHalfACheckpoint(Map<String, Content> found) {
    int whole = stepIn(found);
    return saves.stream()
        .filter(save -> save.step > whole)
        .flatMap(save -> save.files.stream())
        .anyMatch(name -> found.containsKey(name) && (!layout.isInPlace() || whole == 0));
  }

  void start(long seed) {
    random = new Random(seed);
    actions.clear();
    calmActions = 0;
    isSaving = false;
    hasBegunASave = false;
    step = stepIn(directory.contents());
    if (!layout.isInPlace()) {
      Lists.only(saves, save -> save.step > step)
          .forEach(save -> directory.remove(home(save.step)));
    }
    ranks = layout.shard.contains("@") ? 1 + random.nextInt(3) : 1;
    bytes = (1L + random.nextInt(30)) << 22;
    directory.write(top + "events." + starts++, 10_000, false);
    idle(16);
  }

  private void idle(int count) {
    actions.addAll(Collections.nCopies(count, () -> calmActions++));
  }

  void act() {
    if (actions.isEmpty()) {
      hasBegunASave = true;
      plan(++step);
      idle(14 + random.nextInt(20));
    }
    int before = calmActions;
    actions.remove().run();
    calmActions = calmActions > before ? calmActions : 0;
    if (!buffer.isEmpty()) {
      directory.storeRow(buffer, 64 << 20);
      directory.get(buffer).host = bufferHost;
    }
    if (hasLogs) {
      directory.append(top + "log", 30_000, false);
      directory.write(top + "summary.json", 5000 + random.nextInt(100), false);
      directory.write(top + "metrics.db", 64 << 20, true);
      directory.append(top + "logs/rank1/loss", 100, starts % 2 == 0);
      directory.get(top + "logs/rank1/loss").host = 1;
    }
  }

  private String name(String pattern, int of, int rank) {
    return top + pattern.replace("#", "" + of * 50).replace("@", "" + rank);
  }

  private String home(int of) {
    return name(layout.shard.split("/", -1)[0], of, 0);
  }

  private void plan(int of) {
    Save save = new Save(saves.size() + 1, of, new ArrayList<>());
    saves.add(save);
    rowsBySave.put(save.number, rowsIn(directory.contents()));
    actions.add(() -> isSaving = true);
    List<Runnable> ends = new ArrayList<>();
    for (int rank = 0; rank < ranks; rank++) {
      int host = rank;
      String shard = name(layout.shard, of, rank);
      List<String> own =
          layout.shard.contains("@") ? List.of(shard, shard + ".rng") : List.of(shard);
      save.files.addAll(own);
      String written = layout == Layout.RENAME ? shard.replace("step-", "tmp-") : shard;
      actions.add(() -> directory.write(written, firstPartOf(written), true).host = host);
      ends.add(() -> {
        for (String file : own.size() > 1 ? List.of(written + ".rng", written) : List.of(written)) {
          directory.write(file, file.equals(written) ? bytes : 100, false).save = save.number;
          directory.get(file).host = host;
        }
      });
    }
    actions.addAll(ends.subList(0, ranks - 1));
    boolean marksEarly = layout == Layout.DEEPSPEED && ranks > 1;
    Runnable mark = () -> mark(save);
    if (marksEarly) {
      actions.add(mark);
    }
    String slow =
        name(layout.shard, of, ranks - 1)
            .replace("step-", layout == Layout.RENAME ? "tmp-" : "step-");
    actions.addAll(
        Collections.nCopies(
            hasSlowRank ? random.nextInt(40) : 1, () -> directory.append(slow, 1000, true)));
    actions.add(ends.get(ranks - 1));
    actions.add(() -> {
      if (!marksEarly) {
        mark.run();
      }
      if (rotates && !layout.isInPlace()) {
        directory.remove(home(of - 1));
      }
      isSaving = false;
    });
    if (hasLateFile) {
      String late = ArchivePaths.parent(save.files.get(0)).replaceFirst("(?<=.)$", "/") + "ema";
      idle(random.nextInt(16));
      actions.add(() -> directory.write(late, bytes / 2, true));
      actions.add(() -> directory.write(late, bytes, false).save = save.number);
    }
  }

  /** Looks see each truncation. The manual says that a file counts as a database otherwise. */
  private long firstPartOf(String name) {
    long old = directory.nodes.containsKey(name) ? directory.get(name).size : Long.MAX_VALUE;
    return Math.min(bytes / 4, old - 1);
  }

  private void mark(Save save) {
    if (layout == Layout.RENAME) {
      directory.rename(home(save.step).replace("step-", "tmp-"), home(save.step));
    } else if (!layout.marker.isEmpty() && !(changesFormat && starts > 2)) {
      directory.write(name(layout.marker, save.step, 0), 10, false).save = save.number;
    }
  }
}
