package io.regionfs.memory.store;

import static io.regionfs.memory.store.LentMemoryFixture.pattern;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Writes into pages that have no memory yet. */
class NewPagesTest {
  private static final int PAGE = KernelPage.BYTES;

  @Test
  void aWriteAcrossHolesAndDataSurvivesARestart() throws IOException {
    try (LentMemoryFixture host = new LentMemoryFixture(64L * PAGE)) {
      Region region = host.open(1);
      host.write(region, 3L * PAGE + 1, pattern(PAGE, 1));
      host.write(region, 7L * PAGE, pattern(1, 2));
      byte[] written = pattern(8 * PAGE, 3);
      host.write(region, PAGE + 5, written);

      byte[] expected = new byte[9 * PAGE + 5];
      System.arraycopy(written, 0, expected, PAGE + 5, written.length);
      assertThat(host.read(region, 0, 10 * PAGE)).isEqualTo(expected);
      host.restart();
      assertThat(host.read(host.open(1), 0, 10 * PAGE)).isEqualTo(expected);
      assertThat(host.open(1).stat().allocatedBytes()).isEqualTo(9L * PAGE);
    }
  }

  @Test
  void wholeNewPagesAreNotMapped() throws IOException {
    try (LentMemoryFixture host = new LentMemoryFixture(64L * PAGE)) {
      Region region = host.open(1);
      for (int write = 0; write < 4; write++) {
        host.write(region, write * 8L * PAGE, pattern(8 * PAGE, write));
      }
      assertThat(Files.readString(Path.of("/proc/self/maps")))
          .doesNotContainPattern(host.directory + "\\S*/0{15}1\\b");
      assertThat(host.read(region, 24L * PAGE, 8 * PAGE)).isEqualTo(pattern(8 * PAGE, 3));
      assertThat(Files.readString(Path.of("/proc/self/maps")))
          .containsPattern(host.directory + "\\S*/0{15}1\\b");
    }
  }

  /** A source that ends early makes the system call fail halfway, as a full tmpfs does. */
  @Test
  void aWriteThatFailsHalfwayChangesNothing(@TempDir Path directory) throws IOException {
    Path file = Files.write(directory.resolve("source"), pattern(4 * PAGE, 2));
    try (LentMemoryFixture host = new LentMemoryFixture(64L * PAGE);
        FileChannel channel =
            FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      MappedByteBuffer mapping = channel.map(FileChannel.MapMode.READ_ONLY, 0, 4L * PAGE);
      channel.truncate(2L * PAGE);
      Region region = host.open(1);
      host.write(region, 0, pattern(PAGE, 1));

      Source source = new Source(RawMemory.addressOf(mapping), 4 * PAGE);
      try {
        assertThatThrownBy(() -> region.write(0, source, 0, 4 * PAGE))
            .hasMessageContaining("pwrite");
      } finally {
        Reference.reachabilityFence(mapping);
      }
      assertThat(host.memory.status().allocatedBytes()).isEqualTo(PAGE);
      host.restart();
      Region again = host.open(1);
      assertThat(host.read(again, 0, 4 * PAGE)).isEqualTo(pattern(PAGE, 1));
      assertThat(again.seek(0, true)).isEqualTo(PAGE);
      assertThat(again.stat().allocatedBytes()).isEqualTo(PAGE);
    }
  }

  private record Source(long address, int capacity) implements TransferBuffer {
    @Override
    public void close() {}
  }
}
