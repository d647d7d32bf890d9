package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.TWO;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Ping;
import io.regionfs.store.RegionSlot;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Hosts find out which bytes they have lost, and which they need not keep. */
@Timeout(60)
class LostCopiesTest {
  private static final InodeId INODE = new InodeId(1);
  private static final int FILES = 200;

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device);

  LostCopiesTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
    device.close();
  }

  private List<InodeId> makeMany() {
    List<InodeId> files = LongStream.rangeClosed(1, FILES).mapToObj(InodeId::new).toList();
    files.forEach(file -> homes.make(file, 2));
    return files;
  }

  private long lostAt(NodeId host) {
    return homes.keeper(host).inventory().lost().stream().mapToLong(FileGroup::getCount).sum();
  }

  @Test
  void theHomeKnowsOfAllLostCopiesWhenTheirHostHasStarted() throws Exception {
    List<InodeId> files = makeMany();
    homes.restartWithoutMemory(TWO);

    int lacking = homes.keeper(ONE).repairs().regions();
    int copied = homes.keeper(ONE).copiedRegionCount();
    long lost = lostAt(TWO);
    // The home may have noticed some by itself, and have had the service forget them.
    long unlisted =
        files.stream()
            .filter(file -> homes.attributes(file).layout().part(0).inSync().isEmpty())
            .count();
    int there = homes.keeper(TWO).heldCopyCount();
    assertThat(lacking + there).isGreaterThanOrEqualTo(FILES);
    assertThat(lost + unlisted + there).isGreaterThanOrEqualTo(FILES);
    assertThat(copied).isLessThanOrEqualTo(there);

    for (InodeId file : files) {
      homes.assertCopiesAreEqual(file);
    }
    assertThat(lostAt(TWO)).isZero();
  }

  @Test
  void allCopiesOfAHostThatHasEndedAreMissed() throws Exception {
    makeMany();
    homes.kill(TWO);
    await(() -> homes.keeper(ONE).uncopiedRegionCount() == FILES);
    assertThat(homes.keeper(ONE).repairs().regions()).isEqualTo(FILES);
    assertThat(homes.keeper(ONE).copiedRegionCount()).isZero();
  }

  @Test
  void aCopyThatWasGivenUpWhileItsHostWasAwayIsFreed() throws Exception {
    homes.make(INODE, 2);
    homes.whileSilent(
        TWO,
        () -> {
          homes.setAlive(TWO, false);
          homes.want(INODE, 1);
          homes.regionsAt(ONE).keepCopies(INODE, ONE, 1);
          homes.restart(ONE); // it forgets what it had to tell the other host
        });
    assertThat(homes.keeper(TWO).heldCopyCount()).isOne();
    homes.setAlive(TWO, true);
    await(() -> homes.keeper(TWO).heldCopyCount() == 0);
  }

  @Test
  void aHomeLearnsOfCopiesThatWereAskedForWhileItWasAway() throws Exception {
    homes.make(INODE, 1);
    homes.want(INODE, 2);
    homes.restart(ONE);
    homes.assertCopiesAreEqual(INODE);
  }

  @Test
  void idleHostsStopLookingAtEachOther() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    homes.onAsked = host -> asked.incrementAndGet();
    homes.make(INODE, 2);
    await(() -> asked.get() > 0);
    while (asked.getAndSet(0) > 0) {
      Thread.sleep(1000);
    }
    homes.kill(ONE);
    assertThat(homes.homeAfter(ONE, INODE)).isEqualTo(TWO);
  }

  @Test
  void aHomeThatWaitsForTheServiceStopsReadersWhenItsLeaseEnds() throws Exception {
    homes.make(INODE, 2);
    RegionSlot slot = homes.memory(ONE).find(INODE).slot();
    CompletableFuture<Void> answer = new CompletableFuture<>();
    Set<String> waiting = ConcurrentHashMap.newKeySet();
    homes.onAsked =
        host -> {
          waiting.add(host + Thread.currentThread().getName());
          answer.join();
        };
    try {
      await(() -> waiting.contains(ONE + "copies"));
      homes.setAlive(ONE, false);
      await(() -> slot.state() == Slot.MOVING);
      homes.setAlive(ONE, true);
    } finally {
      answer.complete(null);
    }
    await(() -> slot.state() == Slot.HAS_COPIES);
  }

  private boolean isUnwritten(InodeId file) throws Exception {
    HomeCall.Builder call = HomeCall.newBuilder().setInode(file.value()).setMaybeUnwritten(true);
    boolean unwritten =
        homes.call(ONE, call.setStat(Ping.getDefaultInstance()).build()).hasUnwritten();
    call.setFindMissing(InodeList.newBuilder().addInodes(file.value()));
    assertThat(homes.call(ONE, call.build()).getMissing().getInodesCount())
        .isEqualTo(unwritten ? 0 : 1);
    assertThat(lostAt(ONE)).isEqualTo(unwritten ? 0 : 1);
    return unwritten;
  }

  @Test
  void aFileWithoutARegionIsEmptyOnlyIfItsHomeHasLostNothingSince() throws Exception {
    var created = homes.attributes(INODE);
    assertThat(created.atHome()).isTrue();
    homes.restart(ONE);
    assertThat(isUnwritten(INODE)).isTrue();
    homes.restartWithoutMemory(ONE);
    assertThat(isUnwritten(INODE)).isFalse();
    homes.restart(ONE);
    assertThat(isUnwritten(INODE)).as("the loss is remembered").isFalse();
  }
}
