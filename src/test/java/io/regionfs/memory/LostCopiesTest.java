package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static io.regionfs.memory.SimulatedHomes.about;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Ping;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Hosts find out which bytes they have lost, and which they need not keep. */
class LostCopiesTest {
  private static final int FILES = 200;

  private final SimulatedHomes homes = new SimulatedHomes(2);

  LostCopiesTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
  }

  private List<InodeId> makeMany() {
    return Stream.generate(() -> homes.make(2)).limit(FILES).toList();
  }

  /** The service lists an empty file at its home only while some node has it open for writing. */
  private void keepOpen(InodeId inode) {
    assertThat(homes.host(TWO).metadata().open(inode, true).atHome()).isTrue();
  }

  private long lostAt(NodeId host) {
    return homes.replicator(host).inventory().lost().stream().mapToLong(FileGroup::getCount).sum();
  }

  @Test
  void theHomeKnowsOfAllLostCopiesWhenTheirHostHasStarted() {
    List<InodeId> files = makeMany();
    homes.restartWithoutMemory(TWO);

    int lacking = homes.replicator(ONE).repairs().regions();
    int copied = homes.replicator(ONE).copiedRegionCount();
    long lost = lostAt(TWO);
    // The home may have noticed some by itself, and have had the service forget them.
    long unlisted =
        files.stream().filter(file -> homes.layout(file).part(0).inSync().isEmpty()).count();
    int there = homes.replicator(TWO).heldCopyCount();
    assertThat(lacking + there).isGreaterThanOrEqualTo(FILES);
    assertThat(lost + unlisted + there).isGreaterThanOrEqualTo(FILES);
    assertThat(copied).isLessThanOrEqualTo(there);

    for (InodeId file : files) {
      homes.assertCopiesAreEqual(file);
    }
    assertThat(lostAt(TWO)).isZero();
  }

  @Test
  void aCopyThatIsDroppedDuringTheInventoryIsNotLost() {
    InodeId inode = homes.make(2);
    CompletableFuture<Runnable> answer = new CompletableFuture<>();
    var _ =
        homes.network.intercept((call, responder, next) -> {
          if (call.request().getQuery().hasFilesAt() && !answer.isDone()) {
            next.handle(call.request(), reply -> answer.complete(() -> responder.reply(reply)));
          } else {
            next.handle(call.request(), responder);
          }
        });
    homes.replicator(TWO).inventory().takeSoon();
    homes.cluster.eventually(() -> assertThat(answer).isDone());
    homes.want(inode, 1);
    homes.regionsAt(ONE).keepCopies(inode, ONE, 1);
    homes.cluster.eventually(() -> assertThat(homes.replicator(TWO).heldCopyCount()).isZero());

    answer.join().run();
    homes.cluster.pass(Duration.ofMillis(100));
    assertThat(lostAt(TWO)).isZero();
  }

  @Test
  void allCopiesOfAHostThatHasEndedAreMissed() {
    makeMany();
    homes.kill(TWO);
    homes.cluster.eventually(
        () -> assertThat(homes.replicator(ONE).uncopiedRegionCount()).isEqualTo(FILES));
    assertThat(homes.replicator(ONE).repairs().regions()).isEqualTo(FILES);
    assertThat(homes.replicator(ONE).copiedRegionCount()).isZero();
  }

  @Test
  void aCopyThatWasGivenUpWhileItsHostWasAwayIsFreed() {
    InodeId inode = homes.make(2);
    Runnable heal = homes.cutFromService(TWO);
    Runnable listen = homes.network.drop(call -> call.to().equals(homes.host(TWO).name));
    homes.cluster.awaitLeaseEnd(homes.host(TWO));
    homes.want(inode, 1);
    homes.regionsAt(ONE).keepCopies(inode, ONE, 1);
    homes.restart(ONE); // it forgets what it had to tell the other host
    listen.run();
    assertThat(homes.replicator(TWO).heldCopyCount()).isOne();
    heal.run();
    homes.cluster.eventually(() -> assertThat(homes.replicator(TWO).heldCopyCount()).isZero());
  }

  @Test
  void aHomeLearnsOfCopiesThatWereAskedForWhileItWasAway() {
    InodeId inode = homes.make(1);
    keepOpen(inode);
    homes.want(inode, 2);
    homes.restart(ONE);
    homes.assertCopiesAreEqual(inode);
  }

  @Test
  void idleHostsStopLookingAtEachOther() {
    InodeId inode = homes.make(2);
    // A host that keeps looking fetches the list of nodes whenever its cached one is too old.
    var looks = homes.network.record(call -> call.request().getQuery().hasNodes());
    homes.cluster.eventually(() -> assertThat(looks).isNotEmpty());
    homes.cluster.eventually(() -> {
      looks.clear();
      homes.cluster.pass(Metadata.RECENT_NODES.multipliedBy(2));
      assertThat(looks).isEmpty();
    });
    homes.kill(ONE);
    assertThat(homes.homeAfter(ONE, inode)).isEqualTo(TWO);
  }

  @Test
  void aHomeThatWaitsForTheServiceStopsReadersWhenItsLeaseEnds() {
    InodeId inode = homes.make(2);
    RegionSlot slot = homes.host(ONE).lent().find(inode).slot();
    // The thread that looks after copies waits for the answer to the fail-over of another file.
    long orphan = homes.make(Layout.plain(TWO).withWanted(2)).value();
    var failOvers =
        homes.network.record(
            call -> call.request().getOperation().getChangeLayout().getInode() == orphan);
    Runnable answer = homes.network.hold(failOvers::contains);
    homes.kill(TWO);
    homes.cluster.eventually(() -> assertThat(failOvers).isNotEmpty());
    assertThat(slot.state()).isEqualTo(SlotLayout.HAS_COPIES);

    Runnable heal = homes.cutFromService(ONE);
    homes.cluster.eventually(() -> assertThat(homes.outsider.metadata().isAlive(ONE)).isFalse());
    assertThat(slot.state()).isEqualTo(SlotLayout.MOVING);

    heal.run();
    answer.run();
    homes.cluster.eventually(() -> assertThat(slot.state()).isEqualTo(SlotLayout.HAS_COPIES));
  }

  private boolean isUnwritten(InodeId file) {
    HomeCall.Builder call = about(file).setMaybeUnwritten(true);
    boolean unwritten =
        homes.call(ONE, call.setStat(Ping.getDefaultInstance())).getHome().hasUnwritten();
    call.setFindMissing(InodeList.newBuilder().addInodes(file.value()));
    assertThat(homes.call(ONE, call).getHome().getMissing().getInodesCount())
        .isEqualTo(unwritten ? 0 : 1);
    assertThat(lostAt(ONE)).isEqualTo(unwritten ? 0 : 1);
    return unwritten;
  }

  @Test
  void aFileWithoutARegionIsEmptyOnlyIfItsHomeHasLostNothingSince() {
    InodeId inode = homes.declare(Layout.plain(ONE));
    keepOpen(inode);

    homes.restart(ONE);
    assertThat(isUnwritten(inode)).isTrue();
    homes.restartWithoutMemory(ONE);
    assertThat(isUnwritten(inode)).isFalse();
    homes.restart(ONE);
    assertThat(isUnwritten(inode)).as("the loss is remembered").isFalse();
  }
}
