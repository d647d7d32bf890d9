package io.regionfs.fs.inodes;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.fs.inodes.PrefetchBuffer.Listing;
import io.regionfs.fs.inodes.PrefetchBuffer.Slot;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.FileType;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PrefetchBufferTest {
  private static final int BYTES = 64 << 10;

  private final ManualEnvironment time = new ManualEnvironment();
  private final PrefetchBuffer buffer = new PrefetchBuffer(time);

  @AfterEach
  void endSweeps() {
    time.pass(PrefetchBuffer.KEPT.multipliedBy(2));
  }

  private static Attributes file(long inode) {
    return ProtoConversions.attributes(
        io.regionfs.proto.Attributes.newBuilder()
            .setInode(inode)
            .setType(FileType.FILE_TYPE_FILE)
            .setSize(BYTES)
            .build());
  }

  @Test
  void bytesLeaveWhenTheKernelHasThemAll() {
    Slot slot = buffer.addMissed(file(2), List.of());
    buffer.fill(slot, new byte[BYTES]);
    buffer.given(slot, BYTES / 2);
    assertThat(slot.await()).hasSize(BYTES);
    buffer.given(slot, BYTES / 2);
    assertThat(slot.await()).isNull();
    assertThat(buffer.held()).isZero();
  }

  @Test
  void itIsBoundedAndEmptiesItself() {
    LongStream.range(2, 1000).forEach(inode -> buffer.addMissed(file(inode), List.of()));
    assertThat(buffer.held()).isEqualTo(PrefetchBuffer.MOST_BYTES);
    time.pass(PrefetchBuffer.KEPT.minusSeconds(1));
    assertThat(buffer.held()).isEqualTo(PrefetchBuffer.MOST_BYTES);
    time.pass(Duration.ofSeconds(2));
    assertThat(buffer.held()).isZero();
    assertThat(time.timers()).isZero();
  }

  @Test
  void aProgramThatNeverReadsWhatFollowsWastesLittle() {
    List<InodeId> listed = LongStream.range(2, 100_000).mapToObj(InodeId::new).toList();
    int wasted = 0;
    for (int i = 0; i < 400; i++) {
      Listing listing =
          Objects.requireNonNull(buffer.addMissed(file(2 + 200L * i), listed).listing());
      for (InodeId next = buffer.next(listing); next != null; next = buffer.next(listing)) {
        buffer.addAhead(file(next.value()), listing);
        wasted++;
      }
    }
    assertThat(wasted).isBetween(16, 16 + 400 / 8);
  }
}
