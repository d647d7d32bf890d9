package io.regionfs.base.posix.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MemoryWatchTest {
  private static final class Bytes implements MemoryWatch.Cache {
    @Nullable FileStore tmpfs;
    long used = 100;
    long limit;

    @Override
    public @Nullable FileStore sharedTmpfs() {
      return tmpfs;
    }

    @Override
    public long usedBytes() {
      return used;
    }

    @Override
    public long droppableBytes() {
      return used;
    }

    @Override
    public void limitTo(long bytes) {
      limit = bytes;
    }

    @Override
    public void shrink() {
      used = Math.max(0, Math.min(used, limit));
    }
  }

  @ParameterizedTest
  @CsvSource({"200, 200, 100, 100", "130, 130, 30, 100", "60, 60, 0, 60", "500, 40, 0, 40"})
  void cachesGiveWayInTheirOrder(long onHost, long inTmpfs, long keptFirst, long keptLast)
      throws IOException {
    Bytes first = new Bytes();
    Bytes last = new Bytes();
    first.tmpfs = Files.getFileStore(Path.of("/dev/shm"));
    last.tmpfs = first.tmpfs;
    try (SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
        MemoryWatch watch = new MemoryWatch(cluster.add(1 << 20).lent().environment())) {
      List.of(first, last).forEach(watch::add);
      watch.follow(tmpfs ->
          new SpareMemory(
              (tmpfs == null ? onHost : inTmpfs) - first.used - last.used, Duration.ofMillis(50)));
      cluster.pass(Duration.ofSeconds(1));
    }
    assertThat(List.of(first.used, last.used)).containsExactly(keptFirst, keptLast);
    assertThat(last.limit).as("the last may displace the first").isEqualTo(inTmpfs);
  }

  @ParameterizedTest
  @CsvSource({"300, 100, 100", "260, 60, 100", "200, 0, 100", "120, 0, 60"})
  void pagesThatProgramsMayChangeCountAsUsed(long onHost, long keptCopies, long keptTwins)
      throws IOException {
    Bytes copies = new Bytes();
    Bytes twins = new Bytes();
    try (SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
        MemoryWatch watch = new MemoryWatch(cluster.add(1 << 20).lent().environment())) {
      watch.add(copies);
      watch.addWithPages(twins);
      watch.follow(
          tmpfs -> new SpareMemory(onHost - copies.used - twins.used, Duration.ofMillis(50)));
      cluster.pass(Duration.ofSeconds(1));
    }
    assertThat(List.of(copies.used, twins.used)).containsExactly(keptCopies, keptTwins);
    assertThat(twins.limit).isEqualTo(onHost / 2);
  }
}
