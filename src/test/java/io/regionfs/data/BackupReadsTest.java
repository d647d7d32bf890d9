package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.THREE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Two files with a primary and one backup, which the third host reads. */
@Timeout(60)
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class BackupReadsTest {
  private static final int MIB = 1 << 20;
  private static final byte[] BYTES = RegionBytes.pattern(MIB, 1);

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device, ONE, TWO, THREE);
  private final AtomicLong lease = new AtomicLong();
  private final InodeId fromBackup = new InodeId(2);
  private final InodeId fromPrimary = new InodeId(1);
  private final RegionBytes third;

  BackupReadsTest() throws IOException {
    homes.setAlive(THREE, false);
    for (InodeId inode : new InodeId[] {fromPrimary, fromBackup}) {
      homes.make(inode, 2);
      write(inode, BYTES);
      homes.settle(inode, MIB);
    }
    homes.setAlive(THREE, true);
    third = new RegionBytes(homes.regionsAt(THREE));
  }

  @AfterEach
  void close() throws IOException {
    third.close();
    homes.close();
    device.close();
  }

  private void write(InodeId inode, byte[] bytes) {
    try (RegionBytes writer = new RegionBytes(homes.regionsAt(ONE));
        Region file = homes.regionsAt(ONE).open(inode, ONE, false)) {
      writer.write(file, 0, bytes);
    }
  }

  private Region open(NodeId host, InodeId inode) {
    Region file = homes.regionsAt(host).open(inode, homes.attributes(inode).layout(), false);
    file.readsUnder(lease::get);
    return file;
  }

  /** Reads the file, and returns whether the primary had to expose it. */
  private boolean asksPrimary(RegionBytes reader, Region file) {
    long before = homes.calls(ONE, "expose");
    assertThat(Arrays.mismatch(reader.read(file, 0, MIB), BYTES)).isEqualTo(-1);
    return homes.calls(ONE, "expose") > before;
  }

  @Test
  void readersSpreadOverTheReplicas() {
    try (Region one = open(THREE, fromPrimary);
        Region other = open(THREE, fromBackup)) {
      assertThat(asksPrimary(third, one)).isTrue();
      assertThat(asksPrimary(third, other)).isFalse();
      assertThat(asksPrimary(third, other)).isFalse();
      assertThat(homes.calls(ONE, "equal_backups")).isOne();
    }
  }

  @Test
  void theHostOfABackupReadsItsOwnMemory() {
    try (RegionBytes reader = new RegionBytes(homes.regionsAt(TWO));
        Region file = open(TWO, fromPrimary)) {
      assertThat(asksPrimary(reader, file)).isFalse();
    }
  }

  @Test
  void withoutALeaseThePrimaryIsRead() {
    lease.set(Region.NO_LEASE);
    try (Region file = open(THREE, fromBackup)) {
      assertThat(asksPrimary(third, file)).isTrue();
    }
  }

  @Test
  void aReadDuringWhichTheLeaseEndsIsRepeatedAtThePrimary() {
    AtomicInteger looks = new AtomicInteger();
    try (Region file = open(THREE, fromBackup)) {
      file.readsUnder(looks::incrementAndGet);
      assertThat(asksPrimary(third, file)).isTrue();
    }
  }

  @Test
  void aBackupThatHasEndedCostsNoRead() {
    try (Region file = open(THREE, fromBackup)) {
      assertThat(asksPrimary(third, file)).isFalse();
      homes.kill(TWO);
      assertThat(Arrays.mismatch(third.read(file, 0, MIB), BYTES)).isEqualTo(-1);
    }
  }
}
