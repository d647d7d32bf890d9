package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.THREE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.NotPrimaryException;
import io.regionfs.model.RegionStat;
import io.regionfs.model.ReplicaSet;
import io.regionfs.proto.ChangeWord;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HandOverStep;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.testing.Polling;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The steps of a move, one at a time, and what programs and hosts may do between them. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
@Timeout(120)
class MigrationTest {
  private static final InodeId INODE = new InodeId(1);
  private static final NodeId FOUR = new NodeId(10);
  private static final byte[] DATA = RegionBytes.pattern(3_000_000, 1);

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device, ONE, TWO, THREE, FOUR);

  MigrationTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
    device.close();
  }

  private Layout layout() {
    return homes.attributes(INODE).layout();
  }

  private void write(NodeId writer, NodeId primary, long offset, byte[] data) {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, primary, writer.equals(primary))) {
      bytes.write(region, offset, data);
    }
  }

  private byte[] readAt(NodeId primary, long offset, int length) {
    Regions regions = homes.regionsAt(primary);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, primary, false)) {
      return bytes.read(region, offset, length);
    }
  }

  private static HomeCall.Builder call() {
    return HomeCall.newBuilder().setInode(INODE.value());
  }

  private Reply ask(HandOver.Builder step) throws Exception {
    return homes.reply(ONE, call().setHandOver(step.setTo(TWO.value())).build());
  }

  private static HandOver.Builder step(HandOverStep step) {
    return HandOver.newBuilder().setStep(step);
  }

  /** Leaves a plain file in the middle of a move from ONE to TWO. */
  private void syncBackup() throws Exception {
    write(ONE, ONE, 0, DATA);
    for (boolean finished = false; !finished; ) {
      Reply reply = ask(step(HandOverStep.HAND_OVER_STEP_SYNC));
      assertThat(reply.getDetail()).isEmpty();
      finished = reply.getHome().getTakeOver().getFinished();
    }
    assertThat(layout().part(0).inSync()).containsExactly(TWO);
  }

  private void assertPlainAt(NodeId host) {
    assertThat(layout().withVersion(0)).isEqualTo(Layout.plain(host));
  }

  @Test
  void memoryThatIsReservedBeyondTheSizeStaysOverSeveralMoves() throws Exception {
    try (Region region = homes.regionsAt(ONE).open(INODE, ONE, true)) {
      region.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, 0, 1 << 16);
    }
    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
    assertThat(homes.move(INODE, TWO, THREE)).isEmpty();
    assertThat(homes.regionsAt(THREE).stat(INODE, THREE).allocatedBytes()).isEqualTo(1 << 16);
  }

  @Test
  void aPlainFileIsWrittenInTheMiddleOfItsMove() throws Exception {
    syncBackup();
    byte[] near = RegionBytes.pattern(100_000, 2);
    byte[] far = RegionBytes.pattern(100_000, 3);
    write(ONE, ONE, 4096, near);
    write(THREE, ONE, DATA.length + 8, far);
    ChangeWord add =
        ChangeWord.newBuilder().setOffset(DATA.length).setAdd(true).setValue(7).build();
    assertThat(homes.reply(ONE, call().setChangeWord(add).build()).getDetail()).isEmpty();
    RegionStat before = homes.regionsAt(ONE).stat(INODE, ONE);

    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();

    assertPlainAt(TWO);
    assertThat(homes.regionsAt(TWO).stat(INODE, TWO)).isEqualTo(before);
    assertThat(readAt(TWO, 4096, near.length)).isEqualTo(near);
    assertThat(readAt(TWO, DATA.length, 1)).containsExactly(7);
    assertThat(readAt(TWO, DATA.length + 8, far.length)).isEqualTo(far);
    assertThat(homes.keeper(ONE).heldCopyCount()).isZero();
  }

  @Test
  void theFormerPrimaryNamesTheVersionThatReplacedIt() throws Exception {
    write(ONE, ONE, 0, DATA);
    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
    HomeCall stat = call().setStat(Ping.getDefaultInstance()).build();
    Reply moved = homes.reply(ONE, stat);
    assertThat(moved.getErrno()).isEqualTo(Errno.EIO.code());
    assertThat(moved.getNotPrimary().getVersion()).isEqualTo(layout().version());
    assertThat(homes.reply(THREE, stat).getNotPrimary().getVersion())
        .isEqualTo(NotPrimaryException.UNKNOWN);
  }

  @Test
  void aPartIsLostIfItsPrimaryRefusesUnderTheSameLayout() throws Exception {
    write(ONE, ONE, 0, DATA);
    try (Region region = homes.regionsAt(THREE).open(INODE, ONE, false)) {
      assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
      assertThat(region.stat().size()).isEqualTo(DATA.length);
      homes.restartWithoutMemory(TWO);
      assertThatThrownBy(region::stat)
          .isInstanceOf(NotPrimaryException.class)
          .hasMessageContaining("lost");
    }
  }

  @Test
  void aFirstWriterThatComesLateFollowsAnEmptyFile() throws Exception {
    write(ONE, ONE, 0, new byte[0]);
    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
    for (NodeId writer : List.of(ONE, THREE)) {
      byte[] data = RegionBytes.pattern(100, writer.value());
      Regions regions = homes.regionsAt(writer);
      try (RegionBytes bytes = new RegionBytes(regions);
          Region region = regions.open(INODE, Layout.plain(ONE), true)) {
        bytes.write(region, 0, data);
      }
      assertThat(readAt(TWO, 0, data.length)).isEqualTo(data);
    }
  }

  @Test
  void aMoveGoesOnAfterThePrimaryHasStartedAgain() throws Exception {
    syncBackup();
    homes.restart(ONE);
    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aLateRequestPromotesNobody() throws Exception {
    syncBackup();
    Reply late =
        ask(step(HandOverStep.HAND_OVER_STEP_PROMOTE).setLayoutVersion(layout().version() - 1));
    assertThat(late.getErrno()).isEqualTo(Errno.ESTALE.code());
    assertThat(ask(step(HandOverStep.HAND_OVER_STEP_ABORT)).getDetail()).isEmpty();
    assertPlainAt(ONE);
    assertThat(readAt(ONE, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aMoveBeginsAgainIfTheTargetHasLostItsBackup() throws Exception {
    syncBackup();
    homes.restartWithoutMemory(TWO);
    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();
    homes.restart(TWO);
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aPlainFileOutlivesItsHostOnceItsBackupIsInSync() throws Exception {
    syncBackup();
    homes.kill(ONE);
    assertThat(homes.homeAfter(ONE, INODE)).isEqualTo(TWO);
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aHostWithoutRoomLeavesTheFileAsItWas() throws Exception {
    write(ONE, ONE, 0, DATA);
    try (Region full = homes.regionsAt(TWO).open(new InodeId(2), TWO, true)) {
      full.allocate(FallocateMode.ALLOCATE, 0, 63 << 20);
    }
    assertThat(homes.move(INODE, ONE, TWO)).contains("no room");
    assertPlainAt(ONE);
    write(THREE, ONE, 0, DATA);
  }

  @Test
  void anOldHostIsToldToUpgrade() throws Exception {
    write(ONE, ONE, 0, DATA);
    Reply reply = ask(HandOver.newBuilder().setStepValue(1));
    assertThat(reply.getErrno()).isEqualTo(Errno.EOPNOTSUPP.code());
    assertThat(reply.getDetail()).contains("host home" + TWO, "upgrade");
  }

  @Test
  void eachPartHasItsOwnBackupAndFailsOverAlone() throws Exception {
    homes.declare(INODE, Layout.striped(1 << 16, List.of(ONE, TWO)).withWanted(2));
    byte[] stripe = RegionBytes.pattern(1 << 16, 4);
    write(ONE, ONE, 0, Arrays.copyOf(DATA, 1 << 16));
    write(TWO, TWO, 1 << 16, stripe);
    try (Region first = homes.regionsAt(ONE).open(INODE, ONE, false)) {
      first.truncate(2 << 16); // the first part has the size
    }
    Parallel.run(
        2,
        part -> {
          NodeId primary = layout().part(part).primary();
          homes.regionsAt(primary).keepCopies(INODE, primary, 2);
        });
    Polling.await(() -> !layout().parts().stream().anyMatch(ReplicaSet::lacksReplicas));
    Layout before = layout();
    assertThat(before.hosts()).containsExactlyInAnyOrder(ONE, TWO, THREE, FOUR);
    assertThat(homes.move(INODE, TWO, before.part(0).inSync().get(0))).contains("other stripes");

    homes.kill(TWO);
    NodeId next = before.part(1).inSync().get(0);
    Polling.await(() -> layout().part(1).primary().equals(next));
    assertThat(layout().part(0)).isEqualTo(before.part(0));
    assertThat(readAt(next, 1 << 16, stripe.length)).isEqualTo(stripe);
    assertThat(homes.regionsAt(next).stat(INODE, next).allocatedBytes()).isEqualTo(1 << 16);
  }
}
