package io.regionfs.memory.store.slots;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.FakeFabric;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SlotTableTest {
  @ParameterizedTest
  @ValueSource(
      longs = {SlotLayout.ALONE, SlotLayout.MOVING, SlotLayout.IS_COPY, SlotLayout.HAS_COPIES})
  void aRegionInheritsNothingFromASlotThatWasHalfFreed(long state, @TempDir Path directory)
      throws IOException {
    Path file = directory.resolve("slots");
    int index;
    try (SlotTable table = SlotTable.open(file, new FakeFabric())) {
      RegionSlot slot = table.occupy(new InodeId(5), Instant.EPOCH);
      index = slot.index();
      slot.growTo(100);
      slot.setAllocatedBytes(4096);
      slot.setState(state);
      assertThat(slot.raiseLeastLayout(3)).isTrue();
      slot.setCopyNumber(7);
      slot.setWantsCopies(true);
      slot.sizeWord()
          .changeBy((word, expected, value) -> {
            throw new FsException(Errno.EIO, "the device has failed");
          });
      table.vacate(slot);
    }

    try (SlotTable table = SlotTable.open(file, new FakeFabric())) {
      assertThat(table.occupiedSlots()).isEmpty();
      RegionSlot slot = table.occupy(new InodeId(6), Instant.EPOCH);

      assertThat(slot.index()).isEqualTo(index);
      assertThat(slot.state()).isEqualTo(SlotLayout.ALONE);
      assertThat(slot.leastLayout()).isZero();
      assertThat(slot.copyNumber()).isZero();
      assertThat(slot.wantsCopies()).isFalse();
      assertThat(slot.size()).isZero();
      assertThat(slot.allocatedBytes()).isZero();
    }
  }
}
