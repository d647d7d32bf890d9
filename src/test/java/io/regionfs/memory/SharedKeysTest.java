package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Keys with many ranges, and keys on loan, on the software device. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed after each test
class SharedKeysTest {
  private static final InodeId INODE = new InodeId(3);
  private static final int STRIPE = 64 << 10;
  private static final int STRIPES = 100;

  private DeviceUnderTest device;
  private RemoteHost host;
  private RemoteRegions regions;
  private RegionBytes bytes;
  private Region atHome;

  DeviceUnderTest device() throws IOException {
    return new SeatedDevice(AtomicCapability.GLOBAL);
  }

  private void start(long pinBudgetBytes, long stride) throws IOException {
    device = device();
    host = new RemoteHost(RemoteHost.HOME, 64 << 20, device, null, pinBudgetBytes);
    regions = host.regions(RemoteOptions.defaults());
    bytes = new RegionBytes(regions);
    atHome = host.memory().open(INODE, RemoteHost.HOME, true);
    for (int i = 0; i < STRIPES; i++) {
      bytes.write(atHome, i * stride, RegionBytes.pattern(STRIPE, i));
    }
  }

  @AfterEach
  void stop() {
    atHome.close();
    bytes.close();
    regions.close();
    host.close();
    device.close();
    assertThat(regions.traffic().retries().sum()).isZero();
  }

  private void readAndOverwrite(long stride) {
    try (Region remote = regions.open(INODE, RemoteHost.HOME, false)) {
      for (int step = 1; step <= STRIPES; step++) {
        int i = step * 37 % STRIPES;
        assertThat(bytes.read(remote, i * stride, STRIPE))
            .isEqualTo(RegionBytes.pattern(STRIPE, i));
        byte[] changed = RegionBytes.pattern(STRIPE, -step);
        bytes.write(remote, i * stride, changed);
        assertThat(bytes.read(atHome, i * stride, STRIPE)).isEqualTo(changed);
      }
    }
  }

  @Test
  void theStripesOfAChunkHaveOneKeyForReadingAndOneForWriting() throws IOException {
    start(64 << 20, 3 * STRIPE);
    readAndOverwrite(3 * STRIPE);
    assertThat(host.memory().status().exposures()).isEqualTo(2);
    assertThat(host.handler().callCounts()).containsEntry("expose", 2L);
    try (BackingFile file = atHome.passThrough()) {
      assertThat(file).as("the kernel counts the memory").isNotNull();
      assertThat(atHome.stat().allocatedBytes()).as("holes stay holes").isEqualTo(STRIPES * STRIPE);
    }
  }

  @Test
  void aFileIsLargerThanThePinBudget() throws IOException {
    start(1 << 20, STRIPE);
    readAndOverwrite(STRIPE);
    assertThat(host.handler().callCounts()).containsKey("return_loan");
    assertThat(host.memory().status().pinnedBytes()).isLessThanOrEqualTo(1 << 20);
  }

  @Test
  void aBatchOfTheLibraryReachesFurtherThanThePinBudget() throws IOException {
    start(1 << 20, STRIPE);
    try (RemoteMemory memory = regions.openMemory(INODE, Layout.plain(RemoteHost.HOME))) {
      for (long value = 1; value <= 3; value++) {
        MemoryBatch batch = memory.take();
        for (long at = 0; at < 4 << 20; at += 1 << 20) {
          batch.writeWord(at, value);
          batch.fetchAndAdd(at, at);
          batch.readWord(at);
        }
        memory.execute(batch);
        assertThat(batch.old(11)).isEqualTo(value + (3 << 20));
        memory.giveBack(batch);
      }
    }
  }
}
