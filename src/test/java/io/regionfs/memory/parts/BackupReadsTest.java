package io.regionfs.memory.parts;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionBytes;
import io.regionfs.memory.SimulatedHomes;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Two files with a primary and one backup, which the third host reads. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class BackupReadsTest {
  private static final int MIB = 1 << 20;
  private static final byte[] BYTES = RegionBytes.pattern(MIB, 1);

  private final SimulatedHomes homes = new SimulatedHomes(2);
  private final AtomicLong lease = new AtomicLong();
  private final InodeId fromBackup;
  private final InodeId fromPrimary;
  private final RegionBytes third;

  BackupReadsTest() throws IOException {
    fromBackup = makeFile(); // the number of the inode decides
    fromPrimary = makeFile();
    homes.cluster.addAll(1, SimulatedHomes.MEMORY_BYTES, "dirsync");
    third = new RegionBytes(homes.regionsAt(THREE));
  }

  @AfterEach
  void close() throws IOException {
    third.close();
    homes.close();
  }

  private InodeId makeFile() {
    InodeId inode = homes.make(2);
    try (RegionBytes writer = new RegionBytes(homes.regionsAt(ONE));
        Region file = homes.regionsAt(ONE).open(inode, ONE, false)) {
      writer.write(file, 0, BYTES);
      var _ = homes.host(ONE).metadata().close(inode, file.finalStat());
    }
    return inode;
  }

  private Region open(NodeId host, InodeId inode) {
    Region file = homes.regionsAt(host).open(inode, homes.layout(inode), false);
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
