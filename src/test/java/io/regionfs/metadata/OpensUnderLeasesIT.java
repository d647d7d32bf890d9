package io.regionfs.metadata;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.SharedCluster;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Host 2 reads files of host 1. */
@Tag("full")
class OpensUnderLeasesIT extends SharedCluster {
  private static final int OPENS = 300;

  private long calls() {
    return cluster.counter(1, "metadata", "commands") + cluster.counter(1, "metadata", "queries");
  }

  @Test
  void opensDoNotReachTheService() throws Exception {
    Files.writeString(cluster.mnt(1).resolve("read"), "text");
    Path file = cluster.mnt(2).resolve("read");
    assertThat(Files.readString(file)).isEqualTo("text");
    long before = calls();
    for (int i = 0; i < OPENS; i++) {
      FileChannel.open(file).close();
    }
    // Asking for the status counts too. OpensUnderLeasesTest has the exact number.
    assertThat(calls() - before).isLessThan(OPENS / 10);
  }

  @Test
  void anUnlinkedFileStaysUsableAndIsFreedByItsLastClose() throws Exception {
    Path home = cluster.mnt(1).resolve("removed");
    long used = usedBytes();
    Files.write(home, new byte[8 << 20]);
    Path file = cluster.mnt(2).resolve("removed");
    assertThat(Files.size(file)).isEqualTo(8 << 20);
    try (FileChannel open = FileChannel.open(file)) {
      Files.delete(home);
      assertThat(open.size()).isEqualTo(8 << 20);
      assertThat(open.read(ByteBuffer.allocate(4096), 4 << 20)).isEqualTo(4096);
      open.lock(0, 1, true).release();
      await("the memory is counted", () -> usedBytes() >= used + (8 << 20));
    }
    await("the memory is free", () -> usedBytes() < used + (1 << 20));
  }

  private long usedBytes() {
    return cluster.mnt(1).toFile().getTotalSpace() - cluster.mnt(1).toFile().getFreeSpace();
  }
}
