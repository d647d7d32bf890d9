package io.regionfs.persist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.archive.Exclusions;
import io.regionfs.archive.FileStatus;
import io.regionfs.archive.Progress;
import io.regionfs.posix.FileStat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which generation a job resumes from, and which ones pruning keeps. */
class StabilityTest extends PersistFixture {
  private static final Duration HOUR = Duration.ofHours(1);

  private QuietRule rule = new QuietRule(HOUR, Exclusions.NONE);
  private Duration ahead = Duration.ZERO;

  private Persister persister() {
    return new Persister(
        tree,
        target,
        new Persister.Options(1, Exclusions.NONE, false, false, rule),
        () -> Instant.now().plus(ahead));
  }

  /** A pass right after the last change. */
  private Stability pass(JobState job) throws IOException {
    try (Persister persister = persister()) {
      persister.onJobEnded(job);
      return persister.persist(new Progress()).stability();
    } finally {
      ahead = Duration.ZERO;
    }
  }

  private Stability latePass(JobState job) throws IOException {
    ahead = HOUR.multipliedBy(2);
    return pass(job);
  }

  private long resumed(Duration mostLost) throws IOException {
    return Restore.of(target, OptionalLong.empty())
        .orElseThrow()
        .resumable(mostLost)
        .manifest()
        .generation();
  }

  private void checkpoint(int step) throws IOException {
    write("step-" + step + "/shard-0", LARGE);
    write("step-" + step + "/shard-1", LARGE);
    write("step-" + step + "/state", 10);
  }

  @Test
  void anUnchangedGenerationBecomesQuietWithoutAnotherOne() throws IOException {
    checkpoint(1);
    try (Persister persister = persister()) {
      assertThat(persister.persist(new Progress()).stability()).isEqualTo(Stability.RECENT);
      assertThat(persister.look()).isEqualTo(Persister.Advice.NONE);
      ahead = HOUR.multipliedBy(2);
      assertThat(persister.look()).isEqualTo(Persister.Advice.PASS);
      Persister.Outcome again = persister.persist(new Progress());
      assertThat(again.isNew()).isFalse();
      assertThat(new History(target).stabilityOf(again.manifest())).isEqualTo(Stability.QUIET);
      assertThat(persister.look()).isEqualTo(Persister.Advice.NONE);
    }
    checkpoint(2);
    pass(JobState.SUCCEEDED);
    assertNoGarbage();
  }

  @ParameterizedTest
  @CsvSource({"RUNNING,1,2", "FAILED,1,2", "WARNED,2,2", "SUCCEEDED,2,1"})
  void aFreshCheckpointCountsAfterAWarningOrASuccess(JobState job, long resumed, int kept)
      throws IOException {
    checkpoint(1);
    latePass(JobState.RUNNING);
    checkpoint(2);
    pass(job);
    assertThat(resumed(HOUR)).isEqualTo(resumed);
    assertThat(resumed(Duration.ZERO)).isEqualTo(2);
    assertThat(Generation.numbers(target)).hasSize(kept);
  }

  @ParameterizedTest
  @CsvSource({
    "step-2/state,-1",
    "step-2/state,0",
    "step-2/shard-1,-1",
    "step-2/shard-1,90000",
    "last.ckpt,50000"
  })
  void aCutCheckpointIsNeitherResumedNorDisplacesTheWholeOne(String name, int size)
      throws IOException {
    write("last.ckpt", LARGE);
    checkpoint(1);
    pass(JobState.RUNNING);
    checkpoint(2);
    if (size < 0) {
      Files.delete(tree.resolve(name));
    } else {
      write(name, size);
    }
    assertThat(pass(JobState.WARNED)).isEqualTo(Stability.PARTIAL);
    failToRestart(Stability.PARTIAL);
    assertThat(resumed(HOUR)).isOne();
  }

  @Test
  void aShorterFileThatReplacesAnotherByARenameIsWhole() throws IOException {
    write("model", LARGE);
    ahead = HOUR.negated();
    pass(JobState.SUCCEEDED);
    write("next", 1000);
    Files.setLastModifiedTime(tree.resolve("next"), FileTime.from(Instant.now().minusSeconds(1)));
    Files.move(tree.resolve("next"), tree.resolve("model"), StandardCopyOption.ATOMIC_MOVE);
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.QUIET);
    assertThat(Generation.numbers(target)).containsExactly(2L);
  }

  @Test
  void anEmptyFileIsCutAlthoughItsTimesSuggestARename() throws IOException {
    write("shard-0", LARGE);
    ahead = HOUR.negated();
    pass(JobState.SUCCEEDED);
    write("shard-0", 0);
    Files.setLastModifiedTime(
        tree.resolve("shard-0"), FileTime.from(Instant.now().minusSeconds(1)));
    write("shard-1", LARGE);
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
    assertThat(Generation.numbers(target)).contains(1L);
  }

  @ParameterizedTest
  @CsvSource({"events,1", "step-1.ckpt,2"})
  void aKilledJobsLastFileCountsOnlyIfItCanBeCompared(String earlier, long resumed)
      throws IOException {
    write(earlier, 1 << 20);
    pass(JobState.RUNNING);
    write("step-2.ckpt", 1 << 20);
    Files.setLastModifiedTime(tree.resolve(earlier), FileTime.fromMillis(0));
    try (Persister persister = persister()) {
      persister.onJobKilled();
      persister.onJobEnded(JobState.WARNED);
      persister.persist(new Progress());
    }
    assertThat(resumed(HOUR)).isEqualTo(resumed);
  }

  @Test
  void aFirstCheckpointCountsWhenItIsQuiet() throws Exception {
    pass(JobState.RUNNING);
    write("step-1/config", 10);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
    checkpoint(1);
    try (Persister persister = persister()) {
      Persister.Outcome fresh = persister.persist(new Progress());
      assertThat(resumed(HOUR)).isOne();
      ahead = HOUR.multipliedBy(2);
      assertThat(persister.confirm(fresh).stability()).isEqualTo(Stability.QUIET);
    }
  }

  @Test
  void theFirstCheckpointsAreComparedWithEachOther() throws IOException {
    pass(JobState.RUNNING);
    checkpoint(1);
    Files.setLastModifiedTime(tree.resolve("step-1"), FileTime.fromMillis(0));
    write("step-2/shard-0", LARGE);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
    checkpoint(2);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.RECENT);
  }

  @Test
  void aCheckpointWithASmallOpenFileIsPartial() throws IOException {
    checkpoint(1);
    pass(JobState.RUNNING);
    checkpoint(2);
    Files.setAttribute(tree.resolve("step-2/state"), "user:regionfs.version", new byte[0]);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
  }

  @Test
  void aLastPassConfirmsItsGeneration() throws Exception {
    checkpoint(1);
    pass(JobState.SUCCEEDED);
    checkpoint(2);
    try (Persister persister = persister()) {
      Persister.Outcome recent = persister.persist(new Progress());
      ahead = HOUR.multipliedBy(2);
      assertThat(persister.confirm(recent).stability()).isEqualTo(Stability.QUIET);
    }
    assertThat(Generation.numbers(target)).containsExactly(2L);
  }

  private void failToRestart(Stability expected) throws IOException {
    for (int start = 0; start < 3; start++) {
      tree = load();
      write("events." + start, 100);
      pass(JobState.RUNNING);
      assertThat(latePass(JobState.RUNNING)).isEqualTo(expected);
    }
  }

  @Test
  void restartsDoNotMakeWhatAFailedJobHasLeftQuiet() throws IOException {
    write("last.ckpt", LARGE);
    latePass(JobState.RUNNING);
    write("last.ckpt", LARGE - 1);
    assertThat(latePass(JobState.FAILED)).isEqualTo(Stability.FINAL);
    failToRestart(Stability.FINAL);
    assertThat(Generation.numbers(target)).hasSize(2).contains(1L);
    write("last.ckpt", LARGE);
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.QUIET);
    assertThat(Generation.numbers(target)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void anotherNumberOfRanksIsNoCut(int ranks) throws IOException {
    checkpoint(1);
    pass(JobState.RUNNING);
    for (int rank = 0; rank < ranks; rank++) {
      write("step-2/shard-" + rank, 2 * LARGE / ranks);
    }
    write("step-2/state", 5);
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.QUIET);
  }

  @Test
  void aJobThatGoesOnWithSmallerCheckpointsIsBelieved() throws IOException {
    write("last.ckpt", LARGE);
    pass(JobState.SUCCEEDED);
    write("last.ckpt", LARGE / 2);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
    Files.setLastModifiedTime(tree.resolve("last.ckpt"), FileTime.from(Instant.now().plus(HOUR)));
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.QUIET);
  }

  @Test
  void theFallbackIsLimitedByLostWorkAndNotByIdleTime() throws IOException {
    checkpoint(1);
    ahead = HOUR.multipliedBy(-100);
    pass(JobState.SUCCEEDED);
    checkpoint(2);
    ahead = HOUR.multipliedBy(-2);
    pass(JobState.RUNNING);
    assertThat(resumed(HOUR)).isOne();
    checkpoint(3);
    pass(JobState.RUNNING);
    assertThat(resumed(HOUR)).isEqualTo(3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theRemovedShardOfALostHostStaysInTheTarget(boolean hasMarker) throws IOException {
    rule = new QuietRule(HOUR, new Exclusions(hasMarker ? List.of("done") : List.of()));
    write("done", 0);
    for (int host = 1; host <= 2; host++) {
      write("shard-" + host, LARGE);
      Files.setAttribute(
          tree.resolve("shard-" + host), "user:regionfs.home", ("gpu" + host).getBytes(UTF_8));
      Files.setLastModifiedTime(tree.resolve("shard-" + host), FileTime.fromMillis(host));
    }
    pass(JobState.RUNNING);
    Files.delete(tree.resolve("shard-2"));
    assertThat(latePass(JobState.RUNNING)).isEqualTo(Stability.PARTIAL);
    assertThat(contents(load(resumed(HOUR)))).containsKeys("shard-1", "shard-2");
  }

  @Test
  void aMarkerDecidesInsteadOfTimeAndSize() throws IOException {
    rule = new QuietRule(HOUR, new Exclusions(List.of("state")));
    write("step-1/shard-0", LARGE);
    assertThat(latePass(JobState.WARNED)).isEqualTo(Stability.PARTIAL);
    checkpoint(1);
    assertThat(pass(JobState.RUNNING)).isEqualTo(Stability.QUIET);
    Files.createDirectory(tree.resolve("step-2"));
    assertThat(latePass(JobState.WARNED)).isEqualTo(Stability.PARTIAL);
    write("step-2/shard-0", 10);
    write("step-2/state", 0);
    assertThat(pass(JobState.FAILED)).isEqualTo(Stability.QUIET);
  }

  @ParameterizedTest
  @CsvSource({
    "100,100,10,true",
    "100,100,3,false",
    "100,0,100,true",
    "50000000,100,30,false",
    "50000000,100,70,true",
    "0,50000000,100,false",
    "100000,-100,100,false"
  })
  void onlyAnOldFileThatGrowsSlowlyIsALog(long size, long growth, int seconds, boolean isLog) {
    Activity activity = new Activity(QuietRule.DEFAULT);
    boolean isQuiet = false;
    for (int second = 1; second <= seconds; second++) {
      Instant now = Instant.ofEpochSecond(second);
      Instant changed = growth == 0 ? Instant.EPOCH : now;
      FileStat stat =
          new FileStat(
              FileStat.FILE, 0, 0, size + second * growth, 0, 1, 2, 0, 0, 0, now, changed, changed);
      isQuiet = activity.look(List.of(new FileStatus("open", stat, "", true)), now).isQuiet();
    }
    assertThat(isQuiet).isEqualTo(isLog);
  }
}
