package io.regionfs.base.posix.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SpareMemoryTest {
  private static final long MIB = 1 << 20;

  private static void write(Path directory, String name, Object text) throws IOException {
    Files.writeString(Files.createDirectories(directory).resolve(name), text + "\n");
  }

  @ParameterizedTest
  @CsvSource({
    "64, 64, 48, 200",
    "1024, 100, -156, 50",
    "65536, 8192, 4096, 100",
    "1048576, 508192, 500000, 1000"
  })
  void theReserveAndThePauseFollowTheLimit(long limit, long free, long spare, long millis) {
    assertThat(SpareMemory.within(limit * MIB, free * MIB))
        .isEqualTo(new SpareMemory(spare * MIB, Duration.ofMillis(millis)));
  }

  @ParameterizedTest
  @CsvSource({
    "0::, job, memory.max, memory.current, ''",
    "0::, job, memory.high, memory.current, ''",
    "4:memory:, memory/job, memory.limit_in_bytes, memory.usage_in_bytes, total_"
  })
  void theHostOrAGroupAboveTheOwnOneDecides(
      String line, String group, String limit, String usage, String prefix, @TempDir Path root)
      throws IOException {
    Path job = root.resolve("sys/fs/cgroup").resolve(group);
    Files.createDirectories(job.resolve("step"));
    write(root.resolve("proc/self"), "cgroup", line + "/job/step");
    write(job, "memory.max", "max");
    write(job, limit, 1024 * MIB);
    write(job, usage, 1000 * MIB);
    write(job, "memory.stat", prefix + "inactive_file " + 300 * MIB);
    write(root.resolve("proc"), "meminfo", "MemTotal: 2097152 kB\nMemAvailable: 1048576 kB");
    assertThat(SpareMemory.ofProcess(root).bytes()).isEqualTo(68 * MIB);
    write(root.resolve("proc"), "meminfo", "MemTotal: 2097152 kB\nMemAvailable: 1024 kB");
    assertThat(SpareMemory.ofProcess(root).bytes()).isEqualTo(-255 * MIB);
  }
}
