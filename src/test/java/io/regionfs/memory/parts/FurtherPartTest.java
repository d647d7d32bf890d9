package io.regionfs.memory.parts;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionBytes;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SimulatedHomes;
import io.regionfs.memory.remote.RemoteMemory;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A file for which none of three hosts has room. Each has 10 MiB left. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class FurtherPartTest {
  private static final int MIB = 1 << 20;
  private static final int FREE = 10 * MIB;

  private final SimulatedHomes homes = new SimulatedHomes(3);
  private final InodeId inode = homes.declare(Layout.plain(ONE));
  private final RemoteRegions fourth = homes.outsider.remote();
  private final Regions one = homes.regionsAt(ONE);
  private final Regions other = homes.outsider.regions();
  private final RegionBytes ones = new RegionBytes(one);
  private final RegionBytes others = new RegionBytes(other);
  private final Region atOne = one.open(inode, ONE, true);
  private final Region elsewhere = other.open(inode, ONE, false);

  FurtherPartTest() throws IOException {
    for (NodeId host : List.of(ONE, TWO, THREE)) {
      homes.leaveFree(host, FREE);
    }
    homes.awaitFigures();
  }

  @AfterEach
  void close() throws IOException {
    atOne.close();
    elsewhere.close();
    ones.close();
    others.close();
    homes.close();
  }

  private Layout layout() {
    return homes.layout(inode);
  }

  private Layout changeLayout(Layout next) {
    return homes
        .cluster
        .operator()
        .metadata()
        .changeLayout(inode, next, NodeId.NONE, false)
        .layout();
  }

  private static byte[] block(int number) {
    return RegionBytes.pattern(MIB, number);
  }

  private static void assertBlocks(RegionBytes bytes, Region region, int count) {
    for (int i = count - 1; i >= 0; i--) {
      assertThat(Arrays.mismatch(bytes.read(region, (long) i * MIB, MIB), block(i)))
          .as("block %d", i)
          .isEqualTo(-1);
    }
  }

  private void appendBlocks(int from, int to) {
    for (int i = from; i < to; i++) {
      assertThat(others.append(elsewhere, block(i))).isEqualTo((long) i * MIB);
    }
  }

  @Test
  void aFileFillsThePool() {
    appendBlocks(0, 29);

    assertThatThrownBy(() -> others.append(elsewhere, new byte[2 * MIB]))
        .hasMessageContaining("ENOSPC");
    assertThat(layout().parts()).hasSize(3);
    assertThat(elsewhere.finalStat().size()).isEqualTo(29L * MIB);
    assertThat(elsewhere.stat().allocatedBytes()).isEqualTo(29L * MIB);
    assertBlocks(ones, atOne, 29);
  }

  @Test
  void stripesThatAnotherHostHasAheadDoNotDelayTheNewPart() {
    InodeId striped = homes.declare(Layout.striped(64 << 10, List.of(ONE, TWO)));
    homes.leaveFree(ONE, 7 * MIB);
    homes.leaveFree(THREE, 6 * MIB);
    try (Region file = other.open(striped, homes.layout(striped), true)) {
      for (int i = 0; i < 16; i++) {
        others.write(file, (long) i * MIB, block(i));
      }

      assertThat(homes.layout(striped).parts()).hasSize(3);
      assertThat(file.finalStat().allocatedBytes()).isEqualTo(16L * MIB);
      assertBlocks(others, file, 16);
    }
  }

  @Test
  void stripesAheadLeaveAHostsLastMemoryToOtherFiles() {
    InodeId striped = homes.declare(Layout.striped(64 << 10, List.of(ONE, TWO)));
    homes.leaveFree(ONE, 4 * MIB);
    homes.leaveFree(TWO, 4 * MIB);
    try (Region file = other.open(striped, homes.layout(striped), true)) {
      for (int i = 0; i < 5; i++) {
        others.write(file, (long) i * MIB, block(i));
      }

      assertThat(file.stat().allocatedBytes()).isEqualTo(5L * MIB);
    }
  }

  @Test
  void whoKnowsTheOldLayoutFindsTheNewPart() {
    appendBlocks(0, 10);
    try (Region reader = other.open(inode, ONE, false);
        Region writer = other.open(inode, ONE, false);
        Region appender = other.open(inode, ONE, false);
        Region cutter = one.open(inode, ONE, false);
        Region kernel = one.open(inode, ONE, false);
        Region unused = other.open(inode, ONE, false)) {
      assertBlocks(others, reader, 10);
      others.write(writer, 9 * MIB, block(9));
      ones.write(atOne, 10 * MIB, block(99));
      assertThat(layout().parts()).hasSize(2);

      others.write(writer, 10 * MIB, block(10));
      assertThat(others.append(appender, block(11))).isEqualTo(11L * MIB);
      assertBlocks(others, reader, 12);
      assertThat(kernel.passThrough()).isNull();
      cutter.truncate(11 * MIB);
      cutter.truncate(12 * MIB);
      assertThat(others.read(reader, 11 * MIB, 100)).isEqualTo(new byte[100]);
      homes.restart(ONE);
      assertBlocks(others, unused, 11);
    }
  }

  @Test
  void theFenceMovesWithThePart() {
    appendBlocks(0, 11);
    elsewhere.allocate(FallocateMode.PUNCH_HOLE, 0, 9 * MIB);
    NodeId spare = layout().partOf(TWO) < 0 ? TWO : THREE;

    assertThat(homes.move(inode, ONE, spare)).isEmpty();
    assertThat(homes.move(inode, spare, ONE)).isEmpty();

    try (Region stale = other.open(inode, ONE, false)) {
      assertThat(others.read(stale, 10 * MIB, MIB)).isEqualTo(block(10));
    }
  }

  @Test
  void bytesBehindTheFullPlaceGoAlong() {
    atOne.truncate(14 * MIB);
    ones.write(atOne, 13 * MIB, block(13));
    for (int i = 0; i < 13; i++) {
      others.write(elsewhere, (long) i * MIB, block(i));
    }

    assertBlocks(ones, atOne, 14);
  }

  /** As the kernel writes back the pages of a mapping. */
  @Test
  void blocksThatComeOutOfOrderFindRoom() {
    atOne.truncate(18 * MIB);
    for (int i : new int[] {0, 1, 2, 3, 4, 5, 6, 7, 14, 15, 16, 17, 8, 9, 10, 11, 12, 13}) {
      others.write(elsewhere, (long) i * MIB, block(i));
    }

    assertBlocks(ones, atOne, 18);
  }

  @Test
  void aSparseFileGoesOnWhereItNeedsMemory() {
    long hole = 1L << 30;
    atOne.truncate(hole);
    for (int i = 0; i < 28; i++) {
      assertThat(others.append(elsewhere, block(i))).isEqualTo(hole + (long) i * MIB);
    }

    assertThat(layout().part(1).start()).isGreaterThan(hole + 9 * MIB);
  }

  @Test
  void aHostThatIsFullByNowIsPassedOver() {
    appendBlocks(0, 10);
    homes.leaveFree(THREE, FREE - MIB);
    homes.awaitFigures();
    CompletableFuture<Reply> frozen = new CompletableFuture<>();
    var _ =
        homes.network.intercept((call, responder, next) ->
            next.handle(
                call.request(),
                reply ->
                    responder.reply(
                        reply.hasNodes() && !frozen.complete(reply) ? frozen.join() : reply)));
    assertThat(homes.outsider.metadata().nodes()).hasSize(3);
    homes.leaveFree(TWO, 0);

    appendBlocks(10, 11);

    assertThat(layout().primaries()).containsExactly(ONE, THREE);
    assertBlocks(ones, atOne, 11);
  }

  @Test
  void aHostThatIsBeingDrainedGetsNoPart() {
    appendBlocks(0, 10);
    for (NodeId host : List.of(TWO, THREE)) {
      var _ = homes.call(host, HomeCall.newBuilder().setTakeNoFiles(true));
    }

    assertThatThrownBy(() -> appendBlocks(10, 11)).hasMessageContaining("ENOSPC");
    assertThat(layout().parts()).hasSize(1);
  }

  @Test
  void hostsThatAppendAtOnceLoseNothing() {
    int length = 100_000;
    Map<Long, Integer> appended = new ConcurrentHashMap<>();
    var home =
        homes.cluster.runInBackground(() -> {
          for (int i = 0; i < 120; i++) {
            appended.put(ones.append(atOne, RegionBytes.pattern(length, i)), i);
            homes.pause(Duration.ofMillis(5));
          }
        });
    for (int i = 120; i < 240; i++) {
      appended.put(others.append(elsewhere, RegionBytes.pattern(length, i)), i);
    }
    homes.cluster.join(home);

    assertThat(atOne.stat().size()).isEqualTo(240L * length);
    assertThat(appended).hasSize(240);
    appended.forEach((offset, i) ->
        assertThat(
                Arrays.mismatch(
                    others.read(elsewhere, offset, length), RegionBytes.pattern(length, i)))
            .isEqualTo(-1));
  }

  @Test
  void fallocateTakesSeveralHostsOrNothing() {
    assertThatThrownBy(() -> atOne.allocate(FallocateMode.ALLOCATE, 0, 1L << 30))
        .hasMessageContaining("ENOSPC");
    assertThat(layout().parts()).hasSize(1);

    atOne.allocate(FallocateMode.ALLOCATE, 0, 25 * MIB);

    assertThat(elsewhere.stat().size()).isEqualTo(25L * MIB);
    assertThat(elsewhere.stat().allocatedBytes()).isEqualTo(25L * MIB);
  }

  @Test
  void fallocateFromTheStartOfAWrittenFileFillsThePool() {
    appendBlocks(0, 8);
    for (int size = 12; size <= 28; size += 4) {
      elsewhere.allocate(FallocateMode.ALLOCATE, 0, (long) size * MIB);
    }

    assertThat(elsewhere.stat().allocatedBytes()).isEqualTo(28L * MIB);
    assertBlocks(ones, atOne, 8);
  }

  @Test
  void aChangeThatComesTooLateIsMadeAgain() {
    appendBlocks(0, 10);
    ones.write(atOne, 9 * MIB, block(99));
    var changes =
        homes.network.record(call ->
            call.from().equals("outsider") && call.request().getOperation().hasChangeLayout());
    Runnable arrive = homes.network.hold(changes::contains);
    var append = homes.cluster.runInBackground(() -> appendBlocks(10, 11));
    homes.cluster.eventually(() -> assertThat(changes).isNotEmpty());

    var _ = changeLayout(layout()); // as one who has waited long enough
    ones.write(atOne, 9 * MIB, block(9));
    arrive.run();
    homes.cluster.join(append);

    assertBlocks(ones, atOne, 11);
  }

  /** The calls of a writer that was paused while it made a further part at the same host. */
  @Test
  void aLateWriterDoesNotHarmTheFileThatHasMovedToItsTarget() {
    appendBlocks(0, 2);
    long next = layout().version() + 1;
    var _ = fourth.fence(inode, ONE, next);
    try (Region part = fourth.beginPart(inode, TWO, next, 0)) {
      var raised = changeLayout(layout()); // as one who has waited long enough
      assertThat(homes.move(inode, ONE, TWO)).isEmpty();
      assertThat(layout().version()).isGreaterThan(raised.version());

      assertThatThrownBy(() -> part.truncate(0)).hasMessageContaining("EIO");
      assertThatThrownBy(() -> others.write(part, 0, block(99))).hasMessageContaining("EIO");
      assertThatThrownBy(() -> fourth.beginPart(inode, THREE, next, 0))
          .hasMessageContaining("ESTALE");
    }

    assertBlocks(ones, atOne, 2);
    assertBlocks(others, elsewhere, 2);
  }

  @Test
  void theReplicaOfAWriterThatHasDiedIsFreed() {
    appendBlocks(0, 1);
    long before = homes.usedBytes(TWO);
    try (Region part = fourth.beginPart(inode, TWO, layout().version() + 1, MIB)) {
      others.write(part, MIB, block(1));
    }
    homes.restart(TWO);
    assertThatThrownBy(() -> fourth.replaceLost(inode, TWO)).hasMessageContaining("EBUSY");
    assertThat(homes.usedBytes(TWO)).isGreaterThan(before);
    var raised = changeLayout(layout()); // as one who has waited long enough
    homes.cluster.eventually(() -> assertThat(homes.usedBytes(TWO)).isLessThanOrEqualTo(before));
    assertThat(raised.hosts()).containsExactly(ONE);
  }

  @Test
  void thePartOfAWriterThatDiesAfterItsCommitIsUsedAndTheTailIsFreed() {
    appendBlocks(0, 2);
    long next = layout().version() + 1;
    var _ = fourth.fence(inode, ONE, next);
    try (Region part = fourth.beginPart(inode, TWO, next, MIB)) {
      others.write(part, MIB, block(1));
    }
    var changed = changeLayout(layout().withComponent(MIB, List.of(TWO)));

    assertBlocks(ones, atOne, 2);
    Instant modified = atOne.stat().mtime();
    assertThat(atOne.finalStat().allocatedBytes()).isEqualTo(2L * MIB);
    assertThat(atOne.stat().mtime()).isEqualTo(modified);
    assertThat(layout()).isEqualTo(changed);
    assertBlocks(others, elsewhere, 2);
  }

  @Test
  void aFenceOfAHostThatHasDiedIsUndone() {
    appendBlocks(0, 1);
    var _ = fourth.fence(inode, ONE, layout().version() + 1);

    assertBlocks(ones, atOne, 1);

    appendBlocks(1, 2);
    assertThat(layout().parts()).hasSize(1);
  }

  @Test
  void aFileThatTheKernelUsesStaysWhole() {
    appendBlocks(0, 10);
    try (BackingFile passed = atOne.passThrough()) {
      assertThat(passed).isNotNull();
      assertThatThrownBy(() -> appendBlocks(10, 11)).hasMessageContaining("ENOSPC");
      assertThat(layout().parts()).hasSize(1);
    }
    appendBlocks(10, 11);
    assertBlocks(ones, atOne, 11);
  }

  @Test
  void aProgramThatUsesTheFileAsMemoryFollows() {
    appendBlocks(0, 10);
    try (RemoteMemory memory = fourth.openMemory(inode, layout())) {
      long word = 10 * MIB - Long.BYTES;
      Words.put(memory, word, 5);
      appendBlocks(10, 11);

      assertThat(Words.add(memory, word, 2)).isEqualTo(5);
      assertThat(Words.get(memory, word)).isEqualTo(7);
      Words.put(memory, 10 * MIB, 1);
      assertThat(ones.read(atOne, word, 9)).isEqualTo(new byte[] {7, 0, 0, 0, 0, 0, 0, 0, 1});
      assertThatThrownBy(() -> Words.put(memory, 11 * MIB, 1)).hasMessageContaining("ENXIO");
    }
  }
}
