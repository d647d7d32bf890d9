package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class RecordedPathTest extends PersistFixture {
  private Manifest newest() throws IOException {
    return Generation.newest(target).flatMap(Generation::manifest).orElseThrow();
  }

  @Test
  void filesThatComeBackUnderAnotherPathCauseAWarning() throws IOException {
    persist();
    assertThat(RecordedPath.warning(newest(), top)).as("without files").isEmpty();
    write("shard", 10);
    persist();
    assertThat(RecordedPath.warning(newest(), tree)).isEmpty();
    assertThat(RecordedPath.warning(newest(), top.resolve("other")).orElseThrow())
        .contains("written in " + tree, "now in " + top.resolve("other"));
  }

  @Test
  void anEditedCopyKeepsThePathOfTheJob() throws IOException {
    Path ofJob = tree;
    write("shard", 10);
    persist();
    tree = load();
    write("shard", 11);
    assertThat(persist().isNew()).isTrue();
    assertThat(RecordedPath.warning(newest(), ofJob)).isEmpty();
  }

  @Test
  void aGenerationOfAnEarlierReleaseCausesNone() throws IOException {
    target = new DirectoryTarget(Path.of("src/test/resources/io/regionfs/copy/persist/version-1"));
    assertThat(newest().files()).isNotEmpty();
    assertThat(RecordedPath.warning(newest(), tree)).isEmpty();
  }
}
