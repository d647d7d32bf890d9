package io.regionfs.base.restart;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.restart.WriteBufferFile.Lease;
import io.regionfs.base.restart.WriteBufferFile.Run;
import io.regionfs.base.restart.WriteBufferFile.Segment;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WriteBufferFileTest {
  private static final long LEASE = 77;

  private static void add(Segment segment, long offset, String text) {
    try (Arena arena = Arena.ofConfined()) {
      segment.add(offset, arena.allocateFrom(text).address(), text.length());
    }
  }

  private static Segment newSegment(Lease lease, long order) {
    return requireNonNull(lease.newSegment(order, WriteBufferFile.SEGMENTS));
  }

  @Test
  void theNextProcessFindsTheWritesInTheirOrder(@TempDir Path directory) throws IOException {
    Path path = directory.resolve("buffers");
    try (WriteBufferFile file = WriteBufferFile.open(path)) {
      Lease lease = requireNonNull(file.add(LEASE, new InodeId(5)));
      Segment delivered = newSegment(lease, 1);
      Segment second = newSegment(lease, 2);
      add(second, 100, "ab");
      add(second, 102, "cd");
      add(second, 0, "e");
      delivered.free();
      add(newSegment(lease, 3), 1, "f");
    }

    try (WriteBufferFile file = WriteBufferFile.open(path)) {
      Lease lease = file.leases().getFirst();
      assertThat(lease.inode()).isEqualTo(new InodeId(5));
      assertThat(lease.segments())
          .map(Segment::runs)
          .containsExactly(
              List.of(new Run(100, 0, 4), new Run(0, 4, 1)), List.of(new Run(1, 0, 1)));
      assertThat(RawMemory.bytes(lease.segments().getFirst().address(), 5))
          .asString(StandardCharsets.US_ASCII)
          .isEqualTo("abcde");
      lease.remove();
    }
    assertThat(path).doesNotExist();
  }

  @Test
  void anAppendCountsFromItsCopyOnAndAlsoAfterItsDelivery(@TempDir Path directory)
      throws IOException {
    try (WriteBufferFile file = WriteBufferFile.open(directory.resolve("buffers"))) {
      Lease lease = requireNonNull(file.add(LEASE, new InodeId(5)));
      Segment segment = newSegment(lease, 1);
      assertThat(file.hasAppend(LEASE, 12)).isFalse();
      add(segment, 10, "ab");
      assertThat(file.hasAppend(LEASE, 12)).isTrue();
      lease.onWritten(12, 1);
      segment.free();
      assertThat(file.hasAppend(LEASE, 12)).isTrue();
      assertThat(file.hasAppend(LEASE, 14)).isFalse();
      assertThat(file.hasAppend(LEASE + 1, 12)).isNull();
    }
  }
}
