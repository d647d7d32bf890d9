package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Several files of another host in one call. */
@SuppressWarnings("MustBeClosedChecker") // closed at the end of the test
class SmallFilesOfAHomeTest {
  private static final InodeId FIRST = new InodeId(100);
  private static final InodeId MAPPED = new InodeId(101);
  private static final InodeId MISSING = new InodeId(102);

  @Test
  void withoutPayloadsManyBytesComeInTheReply() throws IOException {
    SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
    try (RemoteHost host = new RemoteHost(1 << 24, device);
        RemoteRegions regions = host.regions(RemoteOptions.defaults());
        RegionBytes bytes = new RegionBytes(regions)) {
      List<InodeId> all = LongStream.range(100, 103).mapToObj(InodeId::new).toList();
      for (InodeId inode : all) {
        try (Region region = regions.open(inode, RemoteHost.HOME, true)) {
          bytes.write(region, 0, RegionBytes.pattern(20_001, inode.value()));
        }
      }
      long before = regions.traffic().calls().readBytes();
      int rounds = 2;
      for (int round = 0; round < rounds; round++) {
        Map<InodeId, byte[]> found = regions.readSmall(all, RemoteHost.HOME);
        for (InodeId inode : all) {
          assertThat(found.get(inode)).isEqualTo(RegionBytes.pattern(20_001, inode.value()));
        }
      }
      assertThat(regions.traffic().calls().readBytes() - before).isEqualTo(rounds * 3L * 20_001L);
    } finally {
      device.close();
    }
  }

  @Test
  void thoseThatAProgramMayChangeAreLeftOut() throws IOException {
    SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
    try (RemoteHost host = new RemoteHost(1 << 24, device);
        Regions regions = host.regions(RemoteOptions.defaults());
        RegionBytes bytes = new RegionBytes(regions)) {
      byte[] first = RegionBytes.pattern(5000, 1);
      byte[] second = RegionBytes.pattern(100, 2);
      for (InodeId inode : List.of(FIRST, MAPPED)) {
        try (Region region = regions.open(inode, RemoteHost.HOME, true)) {
          bytes.write(region, 0, inode.equals(FIRST) ? first : second);
        }
      }
      List<InodeId> all = List.of(FIRST, MAPPED, MISSING);
      try (Region region = host.memory().open(MAPPED, RemoteHost.HOME, false);
          BackingFile file = Objects.requireNonNull(region.passThrough())) {
        assertThat(file.descriptor()).isPositive();
        assertThat(regions.readSmall(all, RemoteHost.HOME)).containsOnlyKeys(FIRST);
      }
      assertThat(regions.readSmall(all, RemoteHost.HOME))
          .containsOnlyKeys(FIRST, MAPPED)
          .containsEntry(FIRST, first)
          .containsEntry(MAPPED, second);
    } finally {
      device.close();
    }
  }
}
