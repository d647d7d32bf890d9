package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.Exclusions;
import io.regionfs.copy.archive.Progress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The choice of a generation, with real files. {@link SaveRulesTest} has each rule. */
class ResumabilityTest extends PersistFixture {
  private static final Duration HOUR = Duration.ofHours(1);

  private QuietRule rule = new QuietRule(HOUR, Exclusions.NONE);
  private Duration ahead = Duration.ZERO;
  private Instant written = Instant.now().minusSeconds(60);

  private Persister persister() {
    return new Persister(
        tree,
        target,
        new Persister.Options(1, Exclusions.NONE, false, false, rule),
        () -> Instant.now().plus(ahead));
  }

  private Resumability pass(JobState job) throws IOException {
    try (Persister persister = persister()) {
      persister.onJobEnded(job);
      ahead = ahead.plusSeconds(1);
      return persister.persist(new Progress()).stability();
    }
  }

  private Restore resumed(Duration mostLost) throws IOException {
    return Restore.of(target, OptionalLong.empty()).orElseThrow().resumable(mostLost);
  }

  /** The kernel's clock for files is too coarse to order them. */
  @Override
  void write(String name, int size) throws IOException {
    super.write(name, size);
    written = written.plusSeconds(1);
    Files.setLastModifiedTime(tree.resolve(name), FileTime.from(written));
  }

  private void checkpoint(int step) throws IOException {
    write("step-" + step + "/shard", LARGE / step);
    write("step-" + step + "/state", 10);
  }

  @Test
  void anUnchangedGenerationBecomesQuietWithoutAnotherOne() throws IOException {
    checkpoint(1);
    try (Persister persister = persister()) {
      assertThat(persister.persist(new Progress()).stability()).isEqualTo(Resumability.RECENT);
      assertThat(persister.look()).isEqualTo(Persister.Advice.NONE);
      ahead = HOUR.multipliedBy(2);
      assertThat(persister.look()).isEqualTo(Persister.Advice.PASS);
      Persister.Outcome again = persister.persist(new Progress());
      assertThat(again.isNew()).isFalse();
      assertThat(new ResumabilityHistory(target).stabilityOf(again.manifest()))
          .isEqualTo(Resumability.QUIET);
    }
    for (int step = 2; step <= 3; step++) {
      checkpoint(step);
      pass(JobState.SUCCEEDED);
    }
    assertThat(Generation.numbers(target)).containsExactly(2L, 3L);
    assertNoGarbage();
  }

  @ParameterizedTest
  @CsvSource({"RUNNING,1", "KILLED,1", "FAILED,2", "WARNED,2", "SUCCEEDED,2"})
  void aFreshAndSmallerCheckpointCountsWhenTheJobHasEnded(JobState job, long resumed)
      throws IOException {
    checkpoint(1);
    pass(JobState.SUCCEEDED);
    checkpoint(2);
    pass(job);
    assertThat(resumed(HOUR).manifest().generation()).isEqualTo(resumed);
    assertThat(resumed(Duration.ZERO).skips()).isFalse();
    assertThat(Generation.numbers(target)).hasSize(2);
  }

  @Test
  void aRankThatNeverHasTheMarkerIsNotLeftOut() throws IOException {
    rule = new QuietRule(HOUR, new Exclusions(List.of("done")));
    for (String step : List.of("step-1", "step-2")) {
      write(step + "/rank0/done", 10);
      write(step + "/rank1/shard", LARGE);
      Files.setLastModifiedTime(tree.resolve(step + "/rank1"), FileTime.from(written));
    }
    pass(JobState.SUCCEEDED);
    assertThat(resumed(HOUR).skips()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"false,QUIET", "true,RECENT"})
  void aLastPassIsConfirmedUnlessItsSaveHasGoneOn(boolean goesOn, Resumability state)
      throws IOException {
    checkpoint(1);
    ahead = HOUR.negated();
    try (Persister persister = persister()) {
      Persister.Outcome recent = persister.persist(new Progress());
      if (goesOn) {
        write("step-1/more", LARGE);
      }
      ahead = HOUR.multipliedBy(2);
      assertThat(persister.confirm(recent).stability()).isEqualTo(state);
    }
  }

  @Test
  void aSkippedSaveOutlastsRestartsAndCanBeTaken() throws IOException {
    rule = new QuietRule(HOUR, new Exclusions(List.of("state")));
    checkpoint(1);
    write("step-2/shard", LARGE);
    Map<String, Long> all = contents(tree);
    assertThat(pass(JobState.SUCCEEDED)).isEqualTo(Resumability.PARTIAL);
    for (int start = 0; start < 3; start++) {
      tree = top.resolve("start-" + start);
      Restore chosen = resumed(HOUR);
      chosen.load(tree, true, new Progress());
      assertThat(tree.resolve("step-1/shard")).exists();
      assertThat(tree.resolve("step-2")).doesNotExist();
      write("events." + start, 100);
      try (Persister persister = persister()) {
        persister.onLoaded(chosen);
        persister.onJobEnded(JobState.FAILED);
        assertThat(persister.persist(new Progress()).stability()).isEqualTo(Resumability.FINAL);
      }
    }
    assertThat(Restore.of(target, OptionalLong.of(1)).orElseThrow().promote(List.of()))
        .isEqualTo(5);
    assertThat(resumed(HOUR).skips()).isFalse();
    assertThat(contents(load())).isEqualTo(all);
    assertThatThrownBy(this::persist).hasMessageContaining("neither written nor loaded");
  }

  @Test
  void theLinkStaysWithTheNewestGenerationAtRest() throws IOException {
    Path current = top.resolve("target/current");
    rule = new QuietRule(HOUR, new Exclusions(List.of("state")));
    checkpoint(1);
    pass(JobState.SUCCEEDED);
    Map<String, Long> first = contents(tree);
    for (int shard = 0; shard < 4; shard++) {
      checkpoint(2 + shard);
      write("step-" + (3 + shard) + "/shard", LARGE);
      assertThat(pass(JobState.KILLED)).isEqualTo(Resumability.PARTIAL);
      assertThat(contents(current.toRealPath())).isEqualTo(first);
    }
    checkpoint(6);
    pass(JobState.FAILED);
    assertThat(contents(current.toRealPath())).isEqualTo(contents(tree));
    Restore.of(target, OptionalLong.of(5)).orElseThrow().promote(List.of());
    assertThat(contents(current.toRealPath())).isEqualTo(contents(load(5)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theUsersOwnNameIsNotTakenForTheLink(boolean isLink) throws IOException {
    Path current = Files.createDirectory(top.resolve("target")).resolve("current");
    Files.writeString(
        isLink ? Files.createSymbolicLink(current, top.resolve("own")) : current, "mine");
    checkpoint(1);
    pass(JobState.SUCCEEDED);
    assertThat(current).hasContent("mine");
  }

  @Test
  void goingOnWithoutWhatTheTargetHasLostKeepsAllOtherFiles() throws IOException {
    for (int step = 1; step <= 3; step++) {
      checkpoint(step);
    }
    pass(JobState.SUCCEEDED);
    Map<String, Long> rest = contents(tree);
    Files.writeString(top.resolve("target/current/step-2/state"), "0123456789");
    Files.delete(top.resolve("target/current/step-1/shard"));
    Files.delete(top.resolve("target/current/step-1/state"));
    rest.keySet().removeAll(List.of("step-1/shard", "step-1/state", "step-2/state"));

    Restore failed = resumed(HOUR);
    List<String> damaged = failed.damaged(load(1, top.resolve("failed")));
    assertThat(damaged).containsExactly("step-1", "step-2/state");
    assertThatThrownBy(() -> failed.promote(List.of("step")))
        .hasMessageContaining("no path 'step'");
    failed.promote(damaged);
    tree = load();
    assertThat(contents(tree)).isEqualTo(rest);
    write("log", 10);
    pass(JobState.SUCCEEDED);
    assertRestorable();
    assertThat(Generation.numbers(target)).contains(1L);
  }
}
