package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.FOUR;
import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static io.regionfs.memory.SimulatedHomes.about;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.proto.ChangeWord;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HandOverStep;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The steps of a move, one at a time, and what programs and hosts may do between them. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class MigrationTest {
  private static final byte[] DATA = RegionBytes.pattern(3_000_000, 1);

  private final SimulatedHomes homes = new SimulatedHomes(4);
  private InodeId inode = homes.declare(Layout.plain(ONE));

  MigrationTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
  }

  private Layout layout() {
    return homes.layout(inode);
  }

  private void write(NodeId writer, NodeId primary, long offset, byte[] data) {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, primary, writer.equals(primary))) {
      bytes.write(region, offset, data);
    }
  }

  private byte[] readAt(NodeId primary, long offset, int length) {
    Regions regions = homes.regionsAt(primary);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, primary, false)) {
      return bytes.read(region, offset, length);
    }
  }

  private Reply ask(HandOver.Builder step) {
    return homes.call(ONE, about(inode).setHandOver(step.setTo(TWO.value())));
  }

  private static HandOver.Builder step(HandOverStep step) {
    return HandOver.newBuilder().setStep(step);
  }

  /** Leaves a plain file in the middle of a move from ONE to TWO. */
  private void syncBackup() {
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
  void memoryThatIsReservedBeyondTheSizeStaysOverSeveralMoves() {
    try (Region region = homes.regionsAt(ONE).open(inode, ONE, true)) {
      region.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, 0, 1 << 16);
    }
    assertThat(homes.move(inode, ONE, TWO)).isEmpty();
    assertThat(homes.move(inode, TWO, THREE)).isEmpty();
    assertThat(homes.regionsAt(THREE).stat(inode, THREE).allocatedBytes()).isEqualTo(1 << 16);
  }

  @Test
  void aPlainFileIsWrittenInTheMiddleOfItsMove() {
    syncBackup();
    byte[] near = RegionBytes.pattern(100_000, 2);
    byte[] far = RegionBytes.pattern(100_000, 3);
    write(ONE, ONE, 4096, near);
    write(THREE, ONE, DATA.length + 8, far);
    ChangeWord add =
        ChangeWord.newBuilder().setOffset(DATA.length).setAdd(true).setValue(7).build();
    assertThat(homes.call(ONE, about(inode).setChangeWord(add)).getDetail()).isEmpty();
    RegionStat before = homes.regionsAt(ONE).stat(inode, ONE);

    assertThat(homes.move(inode, ONE, TWO)).isEmpty();

    assertPlainAt(TWO);
    assertThat(homes.regionsAt(TWO).stat(inode, TWO)).isEqualTo(before);
    assertThat(readAt(TWO, 4096, near.length)).isEqualTo(near);
    assertThat(readAt(TWO, DATA.length, 1)).containsExactly(7);
    assertThat(readAt(TWO, DATA.length + 8, far.length)).isEqualTo(far);
    assertThat(homes.replicator(ONE).heldCopyCount()).isZero();
  }

  @Test
  void theFormerPrimaryNamesTheVersionThatReplacedIt() {
    write(ONE, ONE, 0, DATA);
    assertThat(homes.move(inode, ONE, TWO)).isEmpty();
    HomeCall.Builder stat = about(inode).setStat(Ping.getDefaultInstance());
    Reply moved = homes.call(ONE, stat);
    assertThat(moved.getErrno()).isEqualTo(Errno.EIO.code());
    assertThat(moved.getNotPrimary().getVersion()).isEqualTo(layout().version());
    assertThat(homes.call(THREE, stat).getNotPrimary().getVersion())
        .isEqualTo(NotPrimaryException.UNKNOWN);
  }

  @Test
  void aPartIsLostIfItsPrimaryRefusesUnderTheSameLayout() {
    write(ONE, ONE, 0, DATA);
    try (Region region = homes.regionsAt(THREE).open(inode, ONE, false)) {
      assertThat(homes.move(inode, ONE, TWO)).isEmpty();
      assertThat(region.stat().size()).isEqualTo(DATA.length);
      homes.restartWithoutMemory(TWO);
      assertThatThrownBy(region::stat)
          .isInstanceOf(NotPrimaryException.class)
          .hasMessageContaining("lost");
    }
  }

  @Test
  void aFirstWriterThatComesLateFollowsAnEmptyFile() {
    write(ONE, ONE, 0, new byte[0]);
    assertThat(homes.move(inode, ONE, TWO)).isEmpty();
    for (NodeId writer : List.of(ONE, THREE)) {
      byte[] data = RegionBytes.pattern(100, writer.value());
      Regions regions = homes.regionsAt(writer);
      try (RegionBytes bytes = new RegionBytes(regions);
          Region region = regions.open(inode, Layout.plain(ONE), true)) {
        bytes.write(region, 0, data);
      }
      assertThat(readAt(TWO, 0, data.length)).isEqualTo(data);
    }
  }

  @Test
  void aMoveGoesOnAfterThePrimaryHasStartedAgain() {
    syncBackup();
    homes.restart(ONE);
    assertThat(homes.move(inode, ONE, TWO)).isEmpty();
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aLateRequestPromotesNobody() {
    syncBackup();
    Reply late =
        ask(step(HandOverStep.HAND_OVER_STEP_PROMOTE).setLayoutVersion(layout().version() - 1));
    assertThat(late.getErrno()).isEqualTo(Errno.ESTALE.code());
    assertThat(ask(step(HandOverStep.HAND_OVER_STEP_ABORT)).getDetail()).isEmpty();
    assertPlainAt(ONE);
    assertThat(readAt(ONE, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aMoveBeginsAgainIfTheTargetHasLostItsBackup() {
    syncBackup();
    homes.restartWithoutMemory(TWO);
    assertThat(homes.move(inode, ONE, TWO)).isEmpty();
    homes.restart(TWO);
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aPlainFileOutlivesItsHostOnceItsBackupIsInSync() {
    syncBackup();
    homes.kill(ONE);
    assertThat(homes.homeAfter(ONE, inode)).isEqualTo(TWO);
    assertPlainAt(TWO);
    assertThat(readAt(TWO, 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void aHostWithoutRoomLeavesTheFileAsItWas() {
    write(ONE, ONE, 0, DATA);
    homes.leaveFree(TWO, 1 << 20);
    assertThat(homes.move(inode, ONE, TWO)).contains("no room");
    assertPlainAt(ONE);
    write(THREE, ONE, 0, DATA);
  }

  @Test
  void eachPartHasItsOwnBackupAndFailsOverAlone() {
    inode = homes.declare(Layout.striped(1 << 16, List.of(ONE, TWO)).withWanted(2));
    byte[] stripe = RegionBytes.pattern(1 << 16, 4);
    write(ONE, ONE, 0, Arrays.copyOf(DATA, 1 << 16));
    write(TWO, TWO, 1 << 16, stripe);
    try (Region first = homes.regionsAt(ONE).open(inode, ONE, false)) {
      first.truncate(2 << 16); // the first part has the size
    }
    homes.inParallel(
        2,
        part -> {
          NodeId primary = layout().part(part).primary();
          homes.regionsAt(primary).keepCopies(inode, primary, 2);
        });
    homes.cluster.eventually(
        () -> assertThat(layout().parts()).noneMatch(ReplicaSet::lacksReplicas));
    Layout before = layout();
    assertThat(before.hosts()).containsExactlyInAnyOrder(ONE, TWO, THREE, FOUR);
    assertThat(homes.move(inode, TWO, before.part(0).inSync().get(0))).contains("other stripes");

    homes.kill(TWO);
    NodeId next = before.part(1).inSync().get(0);
    homes.cluster.eventually(() -> assertThat(layout().part(1).primary()).isEqualTo(next));
    assertThat(layout().part(0)).isEqualTo(before.part(0));
    assertThat(readAt(next, 1 << 16, stripe.length)).isEqualTo(stripe);
    assertThat(homes.regionsAt(next).stat(inode, next).allocatedBytes()).isEqualTo(1 << 16);
  }
}
