package io.regionfs.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.archive.Workers;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Jobs of all kinds end in all ways at any step, and resume from what the target then has. */
class SavesModelTest {
  private enum End {
    KILLED,
    WARNED,
    FAILS_AFTER_A_SAVE,
    HIDES_ITS_FAILURE,
    LOSES_A_HOST,
    LOSES_ALL_HOSTS
  }

  @ParameterizedTest
  @CsvSource({
    "RENAME,DIRECTORIES",
    "TRACKER,DIRECTORIES",
    "TRACKER,FLAT",
    "MARKER,DIRECTORIES",
    "MARKER,FLAT",
    "MARKER,IN_PLACE",
    "NONE,DIRECTORIES",
    "NONE,FLAT",
    "NONE,IN_PLACE"
  })
  void noFinishedSaveIsGivenUpOnAGuess(ModelJob.Commit commit, ModelJob.Layout layout)
      throws IOException {
    long first = Seeds.choose();
    try (Workers workers = new Workers()) {
      for (long seed = first;
          seed < first + Integer.getInteger("regionfs.seeds", Rounds.of(2, 10, 300));
          seed++) {
        Random random = new Random(new SplittableRandom(seed).nextLong());
        Trial trial = new Trial(new ModelJob(commit, layout, random), random, workers);
        trial.story.append("seed %d, marker '%s'".formatted(seed, trial.job.marker));
        for (int run = 0; run < 6; run++) {
          trial.run(End.values()[random.nextInt(End.values().length)]);
        }
      }
    }
  }

  private static final class Trial {
    final StringBuilder story = new StringBuilder();
    final ModelJob job;
    final ModelRuns runs;
    final ModelDirectory directory;
    final Random random;
    final int interval;
    final boolean hasMarker;

    /** The finished saves that have reached the target, without those that were given up. */
    final NavigableSet<Integer> stored = new TreeSet<>(Set.of(0));

    int resumed;
    int steps;
    boolean awaitsQuiet;
    boolean gaveUp;
    long skipped;

    /** Without a marker or a directory, the closed files of half a save count as a save. */
    boolean hasTakenHalf;

    Trial(ModelJob job, Random random, Workers workers) throws IOException {
      this.job = job;
      this.random = random;
      runs = new ModelRuns(job.marker, workers);
      directory = runs.directory;
      interval = 4 << random.nextInt(6);
      hasMarker = !job.marker.isEmpty();
      pass();
    }

    void run(End end) throws IOException {
      job.start(directory, resumed);
      for (int left = 16 + random.nextInt(100); left > 0; left--) {
        step();
      }
      boolean saves = end == End.WARNED || end == End.FAILS_AFTER_A_SAVE;
      for (int before = job.finished; saves && job.finished == before; ) {
        step();
      }
      story.append("\n%s after save %d, at %s".formatted(end, job.finished, directory.now));
      if (end == End.LOSES_A_HOST) {
        Changes.only(directory.nodes.keySet(), name -> directory.get(name).host == 1)
            .forEach(runs::lose);
      }
      if (end != End.LOSES_ALL_HOSTS) {
        runs.end(
            end == End.WARNED
                ? JobState.WARNED
                : end == End.HIDES_ITS_FAILURE && hasMarker ? JobState.SUCCEEDED : JobState.FAILED);
        pass();
        boolean isLost =
            end == End.LOSES_A_HOST && job.files.get(job.finished).toString().contains("shard-1");
        if (saves
            || (!isLost
                && job.layout != ModelJob.Layout.IN_PLACE
                && (hasMarker || end != End.LOSES_A_HOST))) {
          assertThat(stored)
              .as("the last save reaches the target: %s", story)
              .contains(job.finished);
        }
      }
      resume(end);
    }

    void step() throws IOException {
      job.step(directory);
      if ((runs.look() && awaitsQuiet) || ++steps % interval == 0) {
        pass();
      }
    }

    void pass() throws IOException {
      Manifest written = runs.pass().orElse(null);
      if (written != null) {
        stored.add(job.lastIn(written));
        awaitsQuiet = !new History(runs.target).stabilityOf(written).isWhole();
        story.append(
            "\n  %d has %d: %s"
                .formatted(
                    written.generation(), job.lastIn(written), written.header().assessment()));
      }
    }

    void resume(End end) throws IOException {
      List<Manifest> kept = runs.generations();
      assertThat(kept).as("%s", story).hasSizeLessThanOrEqualTo(6);
      if (skipped > 0) {
        assertThat(kept)
            .map(Manifest::generation)
            .as("what was skipped stays: %s", story)
            .contains(skipped);
      }
      assertThat(kept.stream().flatMapToInt(job::savesIn))
          .as("the last two saves stay: %s", story)
          .containsAll(
              stored.tailSet(0, false).descendingSet().stream()
                  .limit(hasTakenHalf ? 1 : 2)
                  .toList());

      Restore chosen = runs.restart();
      Manifest newest = kept.get(kept.size() - 1);
      int before = resumed;
      int best = stored.last();
      resumed = job.lastIn(chosen.manifest());
      boolean isSameChoice = skipped == newest.generation(); // the run has had no pass
      skipped = chosen.skips() ? newest.generation() : skipped;
      story.append(
          "\nresumes from save %d of generation %d"
              .formatted(resumed, chosen.manifest().generation()));
      if (hasMarker) {
        assertThat(resumed).as("%s", story).isEqualTo(best);
        assertThat(chosen.manifest().files())
            .as("no half file: %s", story)
            .noneMatch(
                entry ->
                    (best > 0 || job.layout != ModelJob.Layout.IN_PLACE)
                        && entry.file().name().contains("shard")
                        && (entry.checksum() > best
                            || (entry.checksum() == 0 && job.layout != ModelJob.Layout.IN_PLACE)));
      } else if (isSameChoice) {
        assertThat(resumed).as("%s", story).isEqualTo(before);
      } else if (resumed < job.lastIn(newest)) {
        assertThat(resumed).as("never from nothing: %s", story).isPositive();
        assertThat(job.finishedAt.keySet())
            .as("one at most: %s", story)
            .noneMatch(save -> save > resumed && save < best);
        assertThat(job.finishedAt.get(best))
            .as("it may have been under way: %s", story)
            .isAfter(newest.header().time().minusSeconds(5));
        assertThat(
                end == End.LOSES_ALL_HOSTS
                    || (end != End.WARNED && job.commit == ModelJob.Commit.NONE))
            .as("nothing showed its end: %s", story)
            .isTrue();
        assertThat(gaveUp && resumed == before).as("no progress twice: %s", story).isFalse();
      }
      if (job.layout != ModelJob.Layout.IN_PLACE) {
        assertThat(resumed).as("never further back: %s", story).isGreaterThanOrEqualTo(before);
      }
      hasTakenHalf =
          !hasMarker
              && job.layout == ModelJob.Layout.FLAT
              && chosen.manifest().files().stream().anyMatch(entry -> entry.checksum() > resumed);
      gaveUp = resumed < job.lastIn(newest);
      stored.removeIf(save -> save > resumed);
      job.finishedAt.keySet().removeIf(save -> save > resumed);
      awaitsQuiet = false;
    }
  }
}
