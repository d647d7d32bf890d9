package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The home's log has the ranges of one-sided writes, whatever the devices can do. */
class LoggedWritesTest {
  private static final InodeId INODE = new InodeId(5);
  private static final long FAR = 1L << 30;

  @ParameterizedTest
  @EnumSource(AtomicCapability.class)
  void theLogNamesTheWritesOfAMountAndOfTheLibrary(AtomicCapability atomics) throws IOException {
    try (DeviceUnderTest device = new SeatedDevice(atomics);
        RemoteHost host = new RemoteHost(64 << 20, device);
        RemoteRegions regions = host.regions(RemoteOptions.defaults());
        RegionBytes bytes = new RegionBytes(regions);
        Region remote = regions.open(INODE, RemoteHost.HOME, true);
        RemoteMemory memory = regions.openMemory(INODE, Layout.plain(RemoteHost.HOME))) {
      remote.truncate(2 * FAR);
      // The home itself would fill a hole that continues no sequence.
      remote.allocate(FallocateMode.ALLOCATE, FAR, Block.BYTES);
      var _ = bytes.read(remote, FAR, 1);
      List<Long> version = remote.changesSince(List.of()).version();

      bytes.write(remote, 0, new byte[] {1});
      bytes.write(remote, FAR, new byte[] {2});
      MemoryBatch batch = memory.take();
      batch.writeWord(2L * Block.BYTES, 3);
      batch.readWord(4L * Block.BYTES);
      batch.fetchAndAdd(6L * Block.BYTES, 4);
      memory.execute(batch);
      memory.giveBack(batch);

      WrittenRanges writtenRanges = remote.changesSince(version);
      assertThat(writtenRanges.ranges())
          .containsExactly(block(0), block(2), block(6), new Range(FAR, FAR + FAR / 4096));
      assertThat(remote.changesSince(writtenRanges.version()).ranges()).isEmpty();
      assertThat(host.handler().callCounts()).doesNotContainKey("store");
    }
  }

  private static Range block(long number) {
    return new Range(number * Block.BYTES, (number + 1) * Block.BYTES);
  }
}
