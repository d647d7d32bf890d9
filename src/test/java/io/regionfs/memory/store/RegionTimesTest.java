package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.Region;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Times of regions at a home whose clock jumps. */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
class RegionTimesTest {
  private static final NodeId HOME = new NodeId(1);
  private static final Instant NOON = Instant.parse("2026-03-01T12:00:00Z");
  private static final Instant LATER = NOON.plus(Duration.ofSeconds(30));

  private final FakeFabric fabric = new FakeFabric();
  private final AnonymousBuffer buffer = new AnonymousBuffer(100);
  private final Path directory;
  private final LentMemory memory;
  private final Region region;
  private volatile Instant clock = NOON;

  RegionTimesTest() throws IOException {
    directory = LentMemoryFixture.newDirectory();
    LentMemoryOptions options = TestMemory.options(directory, 1 << 20, 1 << 20);
    memory =
        LentMemory.open(
            new ManualEnvironment() {
              @Override
              public Instant timeOfDay() {
                return clock;
              }
            },
            options,
            fabric,
            LentMemoryFixture.SELF,
            AnonymousBuffer::new);
    region = memory.open(new InodeId(5), HOME, true);
  }

  @AfterEach
  void close() throws IOException {
    buffer.close();
    memory.close();
    LentMemoryFixture.delete(directory);
  }

  private RegionStat written() {
    region.write(0, buffer, 0, 10);
    return region.stat();
  }

  @Test
  void timesGoOnFromTheLastWhenTheClockIsSetBack() {
    clock = LATER;
    assertThat(written().mtime()).isEqualTo(LATER);
    clock = NOON;
    RegionStat next = written();
    assertThat(next.mtime()).isEqualTo(LATER.plusNanos(1)).isEqualTo(next.ctime());
    region.truncate(3);
    assertThat(region.stat().mtime()).isEqualTo(LATER.plusNanos(2));
    region.setModified(NOON);
    assertThat(region.stat().mtime()).as("as it was set").isEqualTo(NOON);
    assertThat(region.stat().ctime()).isEqualTo(LATER.plusNanos(3));
    clock = LATER.plusSeconds(1);
    assertThat(written().mtime()).isEqualTo(clock);
  }

  @Test
  void timesFollowAClockThatWasFarAhead() {
    clock = NOON.plus(Duration.ofHours(1));
    assertThat(written().mtime()).isEqualTo(clock);
    clock = NOON;
    RegionStat next = written();
    assertThat(next.mtime()).isEqualTo(NOON).isEqualTo(next.ctime());
  }

  @Test
  void aTimeThatWasSetAheadDoesNotDragTheClock() {
    region.setModified(LATER);
    assertThat(written().mtime()).isEqualTo(NOON.plusNanos(2));
    clock = NOON.plusSeconds(1);
    assertThat(written().mtime()).isEqualTo(clock);
  }

  @Test
  void aHomeBehindTheServiceGoesOnFromItsTime() {
    region.noEarlierThan(LATER);
    assertThat(region.stat().mtime()).isEqualTo(NOON);
    assertThat(written().mtime()).isEqualTo(LATER.plusNanos(1));
    region.noEarlierThan(NOON);
    assertThat(written().mtime()).isEqualTo(LATER.plusNanos(2));
  }
}
