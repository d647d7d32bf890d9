package io.regionfs.metadata.server.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskSpaceTest {
  private static final long MIB = 1 << 20;

  private final Path reserve;
  private final DiskSpace space;

  /** What others leave of the disk. */
  private long left = 200 * MIB;

  DiskSpaceTest(@TempDir Path directory) {
    reserve = directory.resolve(LogDirectory.RESERVE);
    space = new DiskSpace(directory, 16 * MIB, () -> left - reserve.toFile().length());
  }

  private void look() {
    space.check(0);
    space.refill();
  }

  @Test
  void aDiskThatIsFilledToTheLastByteStillTakesEntries() {
    look();
    left = DiskSpace.RESERVE_BYTES;
    look();
    assertThat(space.mayAppend()).isTrue();
    look();
    assertThat(space.shortage()).as("the reserve is not for all commands").contains("16 MiB");

    left = DiskSpace.FLOOR_BYTES - 1;
    assertThat(space.mayAppend()).isFalse();
    left = 40 * MIB;
    look();
    assertThat(space.shortage()).isEmpty();
    assertThat(reserve).hasSize(DiskSpace.RESERVE_BYTES);
    assertThat(LogDirectory.isOwn(reserve.getFileName())).isTrue();
  }

  @Test
  void roomIsKeptForTheNextSnapshot() {
    left = 100 * MIB;
    space.check(90 * MIB);
    assertThat(space.shortage()).contains("106 MiB");
    assertThat(space.hasRoomForSnapshot(20 * MIB)).isTrue();

    left = DiskSpace.FLOOR_BYTES;
    assertThat(space.hasRoomForSnapshot(20 * MIB))
        .as("a large one leaves the log its floor")
        .isFalse();
    left--;
    assertThat(space.hasRoomForSnapshot(0)).as("a small one shortens the log").isTrue();
  }

  @Test
  void aFollowerGetsItsReserveWithoutAsking() {
    look();
    left = DiskSpace.RESERVE_BYTES;
    look();
    look();
    assertThat(reserve).doesNotExist();
  }

  @Test
  void theReserveDoesNotFillASmallDisk() {
    left = 30 * MIB;
    look();
    look();
    assertThat(space.shortage()).isEmpty();
    assertThat(reserve).doesNotExist();
  }
}
