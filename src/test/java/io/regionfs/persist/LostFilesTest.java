package io.regionfs.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.archive.FileStatus;
import io.regionfs.archive.LostFileException;
import io.regionfs.posix.FileStat;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which files of a dead host a generation can do without. */
class LostFilesTest extends PersistFixture {
  private static FileStatus status(String name, long size, int age, boolean isOpen) {
    Instant time = Instant.ofEpochSecond(1000 - age);
    return new FileStatus(
        name,
        new FileStat(FileStat.FILE, 0, 0, size, 0, 1, 2, 0, 0, 0, time, time, time),
        "",
        isOpen);
  }

  private LostFiles lose(FileStatus file) throws IOException {
    write("run-7/step-1/shard-0", LARGE);
    write("last.ckpt", LARGE);
    write("run-7/log", 10);
    write("last/model", LARGE);
    write("last/rng-1", 10);
    write("step-1.rng", 10);
    return LostFiles.of(
        Set.of(file.name()),
        List.of(file, status("run-7/step-2/shard-0", LARGE, 0, false)),
        persist().manifest().files(),
        Duration.ofSeconds(5));
  }

  @ParameterizedTest
  @CsvSource({
    "run-7/log,0,0,true,1",
    "run-7/log,20,0,false,1",
    "logs/3/events,0,0,true,0",
    "rank-3.pid,5,60,false,0"
  })
  void logsAndOldSmallFilesDoNotStopAPass(String name, int size, int age, boolean isOpen, int kept)
      throws IOException {
    LostFiles lost = lose(status(name, size, age, isOpen));
    assertThat(lost.names()).containsExactly(name);
    assertThat(lost.kept()).hasSize(kept);
  }

  @ParameterizedTest
  @CsvSource({
    "run-7/step-2/shard-1,0,0,true",
    "run-7/step-2/rng/1,10,60,false",
    "last.ckpt,0,0,true",
    "last/rng-1,10,60,false",
    "last/rng-1,11,0,false",
    "step-2.rng,10,60,false",
    "best.pt,50000,60,false",
    "latest,5,0,false"
  })
  void whatMayBelongToACheckpointDoes(String name, int size, int age, boolean isOpen) {
    assertThatThrownBy(() -> lose(status(name, size, age, isOpen)))
        .isInstanceOf(LostFileException.class)
        .hasMessageStartingWith(name);
  }
}
