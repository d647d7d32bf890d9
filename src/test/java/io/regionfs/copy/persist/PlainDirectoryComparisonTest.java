package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.snapshot.Workers;
import io.regionfs.copy.persist.ModelDirectory.Content;
import io.regionfs.copy.persist.ModelJob.Layout;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Each seeded job runs on a plain directory, which survives everything, and under {@code persist}.
 * Both end in the same ways at the same steps.
 */
class PlainDirectoryComparisonTest {
  private static final int RUNS = 6;

  private enum End {
    EXITS,
    FAILS,
    SAVES_WHEN_WARNED,
    KILLED,
    LOSES_A_HOST,
    /** Stores into a shard of the last save are refused, and the job exits with 0. */
    FILLS_THE_MEMORY,
    LOSES_ALL_HOSTS
  }

  @ParameterizedTest
  @EnumSource
  void eachStartFindsWhatAPlainDirectoryHadAndMakesItsProgress(Layout layout) throws IOException {
    long first = Seeds.choose();
    long count = Integer.getInteger("regionfs.seeds", Rounds.of(1, 3, 100));
    for (long seed = first; seed < first + count; seed++) {
      compare(layout, seed);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "LIGHTNING, 118", // a lost checkpoint, after which the job has overwritten a stored file
    "DEEPSPEED, 152", // a kill just after the tracker file, before the last rank has finished
    "LIGHTNING, 259", // a kill before the first pass, with a buffer in a new run7/
    "LAST_CKPT, 259",
    "LIGHTNING, 366", // the same, and only the last checkpoint is kept
    "LIGHTNING, 452", // a log is lost in its first seconds
    "LIGHTNING, 500", // a kill before the first pass and the first save, with a new buffer
    "TRAINER, 594" // two starts load a generation that lacks the files of a dead host
  })
  void rareEndsFindWhatAPlainDirectoryHad(Layout layout, long seed) throws IOException {
    compare(layout, seed);
  }

  private static void compare(Layout layout, long seed) throws IOException {
    try (Workers workers = new Workers()) {
      Trial trial = new Trial(layout, seed, workers);
      for (int run = 0; run < RUNS; run++) {
        trial.run();
      }
    }
  }

  private static final class Trial {
    final StringBuilder story = new StringBuilder();
    final Layout layout;
    final Random random;
    final Duration interval;
    final ModelRuns runs;
    final ModelJob job;
    final ModelDirectory plain = new ModelDirectory();
    final ModelJob plainJob;

    /** What the job's own actions have made of the directory, without any loss. */
    final Set<Map<String, Content>> states = new HashSet<>();

    /**
     * For each start: the step that it found, and whether the plain run had advanced without a
     * loss.
     */
    final List<Integer> steps = new ArrayList<>(List.of(0));

    final List<Boolean> advanced = new ArrayList<>(List.of(false));

    /** By generation: what had been lost at its first load. A later start may load it again. */
    final Map<Long, Set<String>> losses = new HashMap<>();

    boolean wasAtRest = true;
    boolean wasBufferWhole;
    boolean hasLostRows;
    long skipped;

    Trial(Layout layout, long seed, Workers workers) throws IOException {
      this.layout = layout;
      random = new Random(new SplittableRandom(seed).nextLong());
      runs = new ModelRuns(layout.marker.replaceFirst(".*/", ""), workers);
      long kind = random.nextLong();
      job = new ModelJob(layout, kind, runs.directory);
      plainJob = new ModelJob(layout, kind, plain);
      interval = Duration.ofSeconds(2 << random.nextInt(6));
      story.append(
          "seed %d, every %s, late file %b, slow rank %b, logs %b, new format %b, buffer %s"
              .formatted(
                  seed,
                  interval,
                  job.hasLateFile,
                  job.hasSlowRank,
                  job.hasLogs,
                  job.changesFormat,
                  job.buffer));
      plain.mkdir("");
      runs.pass();
    }

    void run() throws IOException {
      End end = List.of(End.values()).get(random.nextInt(End.values().length));
      int plainBefore = plainJob.stepIn(plain.contents());
      Map<String, Content> atStart = runs.directory.contents();
      Instant start = runs.directory.now;
      work(end);
      Map<String, Content> left = runs.directory.contents();
      boolean logMayBeOfASave = hasLogLikeAFileOfASave(atStart, start);
      boolean bufferMayBeASave = hasBufferLikeAHangingSave(atStart, start);
      Set<String> lost = new HashSet<>();
      if (end == End.LOSES_A_HOST) {
        lost.addAll(Lists.only(left.keySet(), name -> runs.directory.get(name).host == 1));
        lost.forEach(runs::lose);
        if (job.hasLogs && random.nextBoolean()) {
          runs.block(job.top + "logs/rank1");
          lost.add(job.top + "logs/rank1");
        }
      }
      if (end == End.FILLS_THE_MEMORY) {
        job.lastWholeIn(left).ifPresent(save -> lost.add(save.files().get(0)));
        lost.forEach(runs::refuseStores);
      }
      int storedStep = highestStoredStep();
      boolean hasPassed = end != End.LOSES_ALL_HOSTS && lastPass(end);
      if (wasAtRest && !lost.isEmpty()) {
        assertThat(highestStoredStep())
            .as("no whole checkpoint is displaced: %s", story)
            .isGreaterThanOrEqualTo(storedStep);
      }
      List<Manifest> kept = runs.generations();
      kept.forEach(
          one -> story.append("\n  %d: %s".formatted(one.generation(), one.header().assessment())));
      requireLastWholeCopies(kept);
      assertThat(skipped == 0 || kept.stream().anyMatch(one -> one.generation() == skipped))
          .as("what was skipped stays: %s", story)
          .isTrue();

      Restore chosen = runs.restart();
      Map<String, Content> found = runs.directory.contents();
      story.append("\nloads %d: %s".formatted(chosen.manifest().generation(), found.keySet()));
      requireFormerState(chosen, losses.computeIfAbsent(chosen.whole().generation(), _ -> lost));
      requireCountedRows(chosen.manifest(), found);
      boolean isPartialLoss = end == End.LOSES_A_HOST || end == End.FILLS_THE_MEMORY;
      if (end.compareTo(End.KILLED) < 0) {
        assertThat(hasPassed).as("%s", story).isTrue();
        assertThat(contentsOf(chosen.whole())).as("what was left: %s", story).isEqualTo(left);
      } else if (wasAtRest && (!isPartialLoss || !hasPassed)) {
        assertThat(job.findsHalfACheckpoint(found)).as("half a checkpoint: %s", story).isFalse();
      }
      if (end == End.LOSES_A_HOST && lost.stream().allMatch(name -> name.contains("logs/"))) {
        assertThat(hasPassed || (logMayBeOfASave && found.equals(atStart)))
            .as("a dead host's log blocks nothing: %s", story)
            .isTrue();
      }
      if (end == End.KILLED && !job.hasLogs && job.calmActions > 11) {
        assertThat(contentsOf(chosen.whole()))
            .as("a kill at rest: %s", story)
            .isIn(bufferMayBeASave ? List.of(left, atStart) : List.of(left));
      }
      boolean isLoss = end.compareTo(End.KILLED) > 0;
      advanced.add(!isLoss && plainJob.stepIn(plain.contents()) > plainBefore);
      steps.add(job.stepIn(found));
      requireProgress();
      skipped = chosen.skips() ? chosen.newest().number() : skipped;
      wasAtRest =
          !chosen.skips()
              && end.compareTo(End.KILLED) < 0
              && !job.findsHalfACheckpoint(found)
              && !job.changesFormat;
    }

    /**
     * A new log that has been written for less than the quiet time, beside a large database. A save
     * that appends to its index shows the same, and must not be stored without that file. Only an
     * open file outside of numbered directories is known to be a log by then.
     */
    boolean hasLogLikeAFileOfASave(Map<String, Content> atStart, Instant start) {
      String name = job.top + "logs/rank1/loss";
      ModelDirectory.Node log = runs.directory.nodes.get(name);
      return log != null
          && !atStart.containsKey(name)
          && !QuietRule.DEFAULT.isPause(start, log.modified)
          && (!log.isOpen || !job.top.isEmpty());
    }

    /**
     * A new buffer that no pass has read, and beside which no save has begun. A checkpoint that
     * hangs shows the same, and the next job must not get that.
     */
    boolean hasBufferLikeAHangingSave(Map<String, Content> atStart, Instant start) {
      return !job.buffer.isEmpty()
          && !atStart.containsKey(job.buffer)
          && !job.hasBegunASave
          && !runs.hasPassedSince(start);
    }

    int highestStoredStep() throws IOException {
      return runs.generations().stream()
          .mapToInt(one -> job.stepIn(contentsOf(one)))
          .max()
          .orElse(0);
    }

    void work(End end) throws IOException {
      long seed = random.nextLong();
      states.add(runs.directory.contents());
      job.start(seed);
      plainJob.start(seed);
      boolean finishesSave = end == End.SAVES_WHEN_WARNED || end == End.FILLS_THE_MEMORY;
      for (int left = 8 + random.nextInt(150); left > 0 || (finishesSave && job.isSaving); left--) {
        job.act();
        plainJob.act();
        states.add(runs.directory.contents());
        runs.tick(interval);
      }
      story.append(
          "\n%s at %s%s".formatted(end, runs.directory.now, job.isSaving ? " amid a save" : ""));
    }

    boolean lastPass(End end) throws IOException {
      runs.end(
          switch (end) {
            case EXITS, FILLS_THE_MEMORY -> JobState.SUCCEEDED;
            case SAVES_WHEN_WARNED -> JobState.WARNED;
            case KILLED -> JobState.KILLED;
            default -> JobState.FAILED;
          });
      return runs.pass().isPresent();
    }

    /** Only a directory without its marker, and lost files beside the last checkpoint, may lack. */
    void requireFormerState(Restore chosen, Set<String> lost) {
      Map<String, Content> whole = contentsOf(chosen.whole());
      assertThat(states)
          .as("a state of the plain directory: %s", story)
          .anyMatch(state ->
              state.equals(whole)
                  || (!lost.isEmpty()
                      && without(state, lost).equals(without(whole, lost))
                      && job.stepIn(state) == job.stepIn(whole)));
      Set<String> leftOut =
          new HashSet<>(without(whole, contentsOf(chosen.manifest()).keySet()).keySet());
      if (!leftOut.isEmpty()) {
        String directory = leftOut.stream().sorted().findFirst().orElseThrow();
        assertThat(directory).as("%s", story).matches(job.top + "(checkpoint|step)-\\d+");
        assertThat(leftOut)
            .as("one directory without a marker: %s", story)
            .allMatch(name ->
                ArchivePaths.isIn(name, directory)
                    && !name.endsWith(layout.marker.replaceFirst(".*/", "/")));
      }
    }

    /**
     * A torn buffer costs at most two more generations: that of the newest, and of a skipped one.
     */
    void requireLastWholeCopies(List<Manifest> kept) {
      assertThat(kept).as("%s", story).hasSizeLessThanOrEqualTo(job.buffer.isEmpty() ? 7 : 9);
      Manifest newest = kept.getLast();
      Predicate<Manifest> hasWholeBuffer =
          one ->
              one.files().stream().anyMatch(f -> f.name().equals(job.buffer) && f.tear() == null);
      wasBufferWhole = hasWholeBuffer.test(newest) || (wasBufferWhole && !newest.torn().isEmpty());
      if (wasBufferWhole) {
        assertThat(kept)
            .as("the buffer's last whole copy stays: %s", story)
            .anyMatch(hasWholeBuffer);
      }
    }

    /** Only the loss of its host takes rows, and the load then names the buffer. */
    void requireCountedRows(Manifest loaded, Map<String, Content> found) {
      hasLostRows |= loaded.header().missing().contains(job.buffer);
      if (!hasLostRows) {
        assertThat(job.rowsIn(found))
            .as("the rows that the checkpoint counts: %s", story)
            .isGreaterThanOrEqualTo(job.rowsCountedIn(found));
      }
    }

    void requireProgress() {
      int last = steps.size() - 1;
      if (advanced.get(last) && advanced.get(last - 1)) {
        assertThat(
                steps.get(last) > steps.get(last - 1) || steps.get(last - 1) > steps.get(last - 2))
            .as("progress in one of two runs, %s: %s", steps, story)
            .isTrue();
      }
    }

    static Map<String, Content> contentsOf(Manifest manifest) {
      ModelDirectory loaded = new ModelDirectory();
      loaded.load(manifest.entries());
      return loaded.contents();
    }

    static Map<String, Content> without(Map<String, Content> all, Set<String> names) {
      Map<String, Content> rest = new HashMap<>(all);
      rest.keySet().removeAll(names);
      return rest;
    }
  }
}
