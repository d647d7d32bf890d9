package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.THREE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.FallocateMode;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.HomeCall;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A file of two stripes, each with a backup. */
@Timeout(120)
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class ReplicatedStripesTest {
  private static final InodeId INODE = new InodeId(1);
  private static final int STRIPE = 64 << 10;
  private static final Layout STRIPES = Layout.striped(STRIPE, List.of(ONE, TWO)).withWanted(2);

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device, ONE, TWO, THREE, new NodeId(10));
  private final Fabric fabric = device.open();
  private final RemoteRegions fifth = homes.remote(fabric);
  private final Regions other = homes.following(fifth);
  private final RegionBytes bytes = new RegionBytes(other);
  private final Region file;

  ReplicatedStripesTest() throws IOException {
    homes.declare(INODE, STRIPES);
    file = other.open(INODE, STRIPES, true);
    other.keepCopies(INODE, STRIPES, 2);
  }

  @AfterEach
  void close() throws IOException {
    file.close();
    bytes.close();
    fifth.close();
    homes.close();
    fabric.close();
    device.close();
  }

  private Layout layout() {
    return homes.attributes(INODE).layout();
  }

  private void assertBackupsAreEqual() throws Exception {
    HomeCall call = HomeCall.newBuilder().setInode(INODE.value()).setCheckCopies(0).build();
    for (NodeId primary : layout().primaries()) {
      assertThat(homes.call(primary, call).getCopiesChecked())
          .isEqualTo(CopiesChecked.newBuilder().setComplete(1).build());
    }
  }

  @Test
  void outlivesThePrimariesOfBothParts() throws Exception {
    byte[] data = RegionBytes.pattern(40 * STRIPE, 1);
    Regions one = homes.regionsAt(ONE);
    try (RegionBytes ones = new RegionBytes(one);
        Region atOne = one.open(INODE, STRIPES, false)) {
      ones.write(atOne, 0, RegionBytes.pattern(3 * STRIPE, 2));
      atOne.truncate(0);
      bytes.write(file, 100, Arrays.copyOfRange(data, 100, 5 * STRIPE + 1));
      assertThat(ones.append(atOne, Arrays.copyOfRange(data, 5 * STRIPE + 1, data.length)))
          .isEqualTo(5 * STRIPE + 1);
      for (int at = 0; at < 20; at++) { // enough for a write lease
        ones.write(
            atOne, (long) at * STRIPE, Arrays.copyOfRange(data, at * STRIPE, (at + 2) * STRIPE));
      }
    }
    assertBackupsAreEqual();

    homes.kill(ONE);
    homes.kill(TWO);

    assertThat(Arrays.mismatch(bytes.read(file, 0, 8 << 20), data)).isEqualTo(-1);
  }

  @Test
  void aWriteBeyondTheEndThatFindsNoMemoryLeavesTheSize() {
    bytes.write(file, 0, new byte[10]);
    for (NodeId host : layout().hosts()) {
      try (Region ballast = fifth.open(new InodeId(100 + host.value()), host, true)) {
        ballast.allocate(
            FallocateMode.ALLOCATE, 0, MovingHomes.MEMORY_BYTES - homes.usedBytes(host));
      }
    }
    assertThatThrownBy(() -> bytes.write(file, 2L * STRIPE, new byte[10]))
        .hasMessageContaining("ENOSPC");
    assertThat(file.stat().size()).isEqualTo(10);
  }

  @Test
  void anAppendIsMadeOnceAlsoAtTheNextPrimary() throws Exception {
    byte[] data = RegionBytes.pattern(3 * STRIPE + 5, 1);
    try (Region parts = ((ClusterRegions) other).openParts(INODE, layout(), null)) {
      assertThat(bytes.append(parts, data, 42)).isZero();
    }
    homes.kill(ONE);
    assertThat(bytes.append(file, new byte[] {1})).isEqualTo(data.length);

    try (Region parts = ((ClusterRegions) other).openParts(INODE, layout(), null)) {
      assertThat(bytes.append(parts, data, 42)).isZero();
    }

    file.truncate(data.length + 1 + STRIPE);
    byte[] expected = Arrays.copyOf(data, data.length + 1 + STRIPE);
    expected[data.length] = 1;
    assertThat(Arrays.mismatch(bytes.read(file, 0, 8 << 20), expected)).isEqualTo(-1);
  }

  @Test
  void appendsGoOnWhileTheFirstPartChangesItsPrimary() throws Exception {
    byte[] line = RegionBytes.pattern(STRIPE + 1000, 1);
    AtomicBoolean moving = new AtomicBoolean(true);
    CompletableFuture<Integer> lines =
        CompletableFuture.supplyAsync(
            () -> {
              int count = 0;
              for (; moving.get() && count < 100; count++) {
                assertThat(bytes.append(file, line)).isEqualTo((long) count * line.length);
              }
              return count;
            });
    for (int i = 0; i < 4; i++) {
      ReplicaSet first = layout().part(0);
      assertThat(homes.move(INODE, first.primary(), first.inSync().get(0))).isEmpty();
    }
    moving.set(false);

    for (int i = lines.join() - 1; i >= 0; i--) {
      assertThat(Arrays.mismatch(bytes.read(file, (long) i * line.length, line.length), line))
          .isEqualTo(-1);
    }
    assertThat(file.stat().size()).isEqualTo((long) lines.join() * line.length);
  }

  @Test
  void checkSkipsHoles() throws Exception {
    bytes.write(file, 1L << 40, RegionBytes.pattern(2 * STRIPE, 1));

    assertBackupsAreEqual();
  }

  @Test
  void aProgramWritesWordsButChangesNoneAtomically() throws Exception {
    InodeId plain = new InodeId(2);
    homes.make(plain, 2);
    for (InodeId inode : List.of(INODE, plain)) {
      try (RemoteMemory memory = fifth.openMemory(inode, homes.attributes(inode).layout())) {
        memory.truncate(2 * STRIPE);
        Words.put(memory, 0, 1);
        Words.put(memory, STRIPE, 2);

        assertThat(Words.get(memory, 0)).isEqualTo(1);
        assertThat(Words.get(memory, STRIPE)).isEqualTo(2);
        assertThatThrownBy(() -> Words.add(memory, STRIPE, 1)).hasMessageContaining("has copies");
        assertThatThrownBy(() -> Words.put(memory, 2 * STRIPE, 1)).hasMessageContaining("ENXIO");
      }
    }
    assertBackupsAreEqual();
    homes.assertCopiesAreEqual(plain);
  }
}
