package io.regionfs.simulation;

import static io.regionfs.simulation.MappedPages.PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.WordCall;
import java.time.Duration;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a mapping of another host's file costs follows what has changed. */
@SuppressWarnings("NullAway.Init") // set by each test
class MappingCostsTest extends WorstMoments {
  private static final Duration SOON = Duration.ofMillis(500);
  private static final Duration PAUSE = Duration.ofSeconds(3);
  private static final int STRIPE = 64 << 10;
  private static final int BYTES = 4 * STRIPE;

  private NodeHost home;
  private NodeHost mapper;
  private NodeHost third;
  private InodeId file;

  private void makeFile(String attribute, String value) {
    home = cluster.add(AMPLE_BYTES, "rw");
    third = cluster.add(AMPLE_BYTES, "rw");
    cluster.awaitRenewals();
    file = makeFile(home.node(), directory(home.node(), attribute, value));
    try (OpenFile first = open(home.node(), file)) {
      for (int at = 0; at < BYTES; at += STRIPE) {
        new Program(home.node()).write(first, at, STRIPE, 0, false);
      }
    }
    cluster.pass(SOON);
    mapper = cluster.add(AMPLE_BYTES, "rw"); // last, so that it has no part of the file
    cluster.awaitRenewals();
  }

  private MappedPages map(NodeHost host, int flags) {
    MappedPages mapping =
        new MappedPages(cluster, host.node(), host.files().open(file, flags, Program.CALLER));
    assertThat(sum(mapping)).isZero();
    cluster.pass(SOON);
    assertThat(sum(mapping)).isZero(); // the first poll has dropped the pages that came meanwhile
    mapping.faults = 0;
    return mapping;
  }

  private static long sum(MappedPages mapping) {
    long sum = 0;
    for (int at = 0; at < BYTES; at += PAGE) {
      sum += mapping.load(at);
    }
    return sum;
  }

  @Test
  void anAcquireAndAWordOutsideTheMappingOrderNothingOfTheKernel() {
    makeFile("replicas", "1");
    truncate(home.node(), file, 2 * BYTES);
    MappedPages mapping = map(mapper, Program.O_RDWR);
    OpenFile open = open(mapper.node(), file);
    // so that no timed write-back comes in between
    open.lock(new LockRequest(1, false, LockRequest.Kind.SHARED, 0, 7, 1), false);
    assertThat(sum(mapping)).isZero();
    mapping.store(0, 7);
    mapping.orders = 0;

    open.words().writeBackPageOf(WordCall.load(BYTES));
    open.words().acquire();

    assertThat(mapping.orders).isZero();
    open.words().writeBackPageOf(WordCall.load(0));
    assertThat(open.words().use(WordCall.load(0)).current()).isEqualTo(7);
  }

  @Test
  void anAcquireKeepsOwnStoresIntoAPageThatAnotherHostHasChanged() {
    makeFile("replicas", "1");
    MappedPages mapping = map(mapper, Program.O_RDWR);
    mapping.store(0, 7);
    new Program(third.node()).write(open(third.node(), file), 8, Long.BYTES, 9, false);

    open(mapper.node(), file).words().acquire();

    assertThat(List.of(mapping.load(0), mapping.load(8))).containsExactly(7L, 9L);
  }

  private static void fillPage(MappedPages mapping, long word) {
    for (int at = 0; at < PAGE; at += Long.BYTES) {
      mapping.store(STRIPE + at, word);
    }
  }

  @ParameterizedTest
  @CsvSource({"replicas,1", "replicas,2", "stripe,2x64K"})
  void scatteredStoresOfTwoHostsSurviveAndAPageTakesOneCall(String attribute, String value) {
    makeFile(attribute, value);
    MappedPages even = map(mapper, Program.O_RDWR);
    MappedPages odd = map(third, Program.O_RDWR);
    for (NodeHost host : List.of(mapper, third)) { // so that no timed write-back comes in between
      open(host.node(), file)
          .lock(new LockRequest(1, false, LockRequest.Kind.SHARED, 0, 7, 1), false);
    }
    fillPage(even, 0x0001000100010001L);
    fillPage(odd, 0x0200020002000200L);
    List<Network.Call> stores =
        cluster.network.record(
            call -> call.request().getHome().hasStore() && call.request().getHome().getCopy() == 0);
    assertThat(even.tryWriteBack(file)).isTrue();
    assertThat(stores).hasSize(1);
    assertThat(odd.tryWriteBack(file)).isTrue();
    assertThat(new Program(home.node()).read(open(home.node(), file), STRIPE, PAGE))
        .containsOnly(0x0201020102010201L);
  }

  @Test
  void denseStoresStayOneSided() {
    makeFile("replicas", "1");
    MappedPages mapping = map(mapper, Program.O_RDWR);
    List<Network.Call> stores = cluster.network.record(call -> call.request().getHome().hasStore());
    fillPage(mapping, -1);
    assertThat(mapping.tryWriteBack(file)).isTrue();
    assertThat(stores).isEmpty();
    assertThat(new Program(home.node()).read(open(home.node(), file), STRIPE, PAGE))
        .containsOnly(-1);
  }

  @ParameterizedTest
  @CsvSource({
    "replicas,1,false",
    "replicas,1,true",
    "replicas,2,false",
    "stripe,2x64K,false",
    "stripe,2x64K,true"
  })
  void aWordCostsItsPageAndNoKnownWriteHidesAOneSidedOne(
      String attribute, String value, boolean stores) {
    makeFile(attribute, value);
    OpenFile near = open(home.node(), file);
    OpenFile far = open(third.node(), file);
    Program atHome = new Program(home.node());
    Program elsewhere = new Program(third.node());
    MappedPages mapping = map(mapper, stores ? Program.O_RDWR : Program.O_RDONLY);
    for (long round = 1; round <= 3; round++) {
      atHome.write(near, 0, Long.BYTES, round, false);
      assertThat(elsewhere.read(far, 0, Long.BYTES))
          .containsExactly(round); // it sees the new times
      elsewhere.write(far, round * STRIPE, Long.BYTES, 10, false);
      cluster.pass(SOON);
      assertThat(sum(mapping)).isEqualTo(11 * round);
      assertThat(mapping.faults).isEqualTo(2 * round);
    }
  }

  @ParameterizedTest
  @CsvSource({"replicas,1", "replicas,2", "stripe,2x64K"})
  void onlyThePageIsComparedThatTheHomeHasWritten(String attribute, String value) {
    makeFile(attribute, value);
    OpenFile writer = open(home.node(), file);
    MappedPages mapping = map(mapper, Program.O_RDONLY);
    List<Network.Call> asked =
        cluster.network.record(call -> call.request().getHome().hasDigests());
    new Program(home.node()).write(writer, 0, Long.BYTES, 7, false);
    cluster.pass(SOON);
    assertThat(sum(mapping)).isEqualTo(7);
    assertThat(asked)
        .extracting(call ->
            BitSet.valueOf(call.request().getHome().getDigests().getPages().toByteArray())
                .cardinality())
        .containsExactly(1);
  }

  @Test
  void aWriteThatUndoesAnUnansweredWriteBackIsSeenAndTheNextStoreCounts() {
    makeFile("replicas", "1");
    OpenFile near = open(home.node(), file);
    Program atHome = new Program(home.node());
    MappedPages mapping = map(mapper, Program.O_RDWR);
    fillPage(mapping, 1);
    Runnable answer = cluster.network.holdReplies(call -> call.request().getHome().hasStore());
    var writeBack = cluster.inBackground(() -> mapping.tryWriteBack(file));
    while (atHome.read(near, STRIPE, Long.BYTES)[0] == 0) {
      cluster.pass(Duration.ofNanos(10_000)); // no poll is to see the stores
    }
    atHome.write(near, STRIPE, PAGE, 0, false);
    cluster.pass(SOON);
    answer.run();
    assertThat(cluster.join(writeBack)).isTrue();
    cluster.pass(SOON);
    assertThat(mapping.load(STRIPE)).isZero();
    fillPage(mapping, 1);
    assertThat(mapping.tryWriteBack(file)).isTrue();
    assertThat(atHome.read(near, STRIPE, PAGE)).containsOnly(1);
  }

  @Test
  void aWriteIsSeenAlthoughAnotherStripeHasLaterTimes() {
    makeFile("stripe", "2x64K");
    NodeHost writer = cluster.add(AMPLE_BYTES, "rw");
    OpenFile near = open(home.node(), file);
    OpenFile far = open(writer.node(), file);
    Program elsewhere = new Program(writer.node());
    elsewhere.write(far, STRIPE, STRIPE, 0, false);
    MappedPages mapping = map(mapper, Program.O_RDONLY);
    cluster.network.nanosPerByte = 4000;
    var slowWrite =
        cluster.inBackground(() -> {
          elsewhere.write(far, STRIPE, STRIPE, 7, false);
          return true;
        });
    cluster.pass(Duration.ofMillis(50));
    new Program(home.node()).write(near, 0, Long.BYTES, 1, false);
    assertThat(cluster.join(slowWrite)).isTrue();
    cluster.pass(PAUSE);
    assertThat(mapping.load(0)).isEqualTo(1);
    assertThat(mapping.load(STRIPE)).isEqualTo(7);
  }

  /** Of two writes within a millisecond, only the first one carries times. */
  @ParameterizedTest
  @ValueSource(strings = {"1", "2"})
  void aWriteIsSeenThatArrivesLongAfterItsPredecessor(String replicas) {
    makeFile("replicas", replicas);
    NodeHost writer = cluster.add(AMPLE_BYTES, "rw");
    OpenFile far = open(writer.node(), file);
    Program elsewhere = new Program(writer.node());
    MappedPages mapping = map(mapper, Program.O_RDONLY);
    for (long round = 1; round <= 20; round++) {
      elsewhere.write(far, 0, Long.BYTES, round, false);
      Runnable heal = cluster.network.slowDown(writer.name, home.name);
      elsewhere.write(far, STRIPE, Long.BYTES, round, false);
      heal.run();
      cluster.pass(SOON);
      assertThat(mapping.load(STRIPE)).isEqualTo(round);
    }
  }

  /** A truncation by name opens the file for writing, but the kernel keeps its pages. */
  @Test
  void pagesWithoutTwinsFollowWhileTheNodeHasTheFileOpenForWriting() {
    makeFile("replicas", "1");
    OpenFile near = open(home.node(), file);
    MappedPages mapping = map(mapper, Program.O_RDONLY);
    OpenFile truncating = open(mapper.node(), file);
    new Program(home.node()).write(near, STRIPE, Long.BYTES, 1, false);
    cluster.pass(SOON);
    truncating.close();
    cluster.pass(SOON);
    assertThat(sum(mapping)).isEqualTo(1);
  }

  @Test
  void programsThatAskForAttributesAtOnceShareAComparison() {
    makeFile("replicas", "1");
    OpenFile far = open(third.node(), file);
    MappedPages mapping = map(mapper, Program.O_RDONLY);
    List<Network.Call> asked =
        cluster.network.record(call -> call.request().getHome().hasDigests());
    new Program(third.node()).write(far, 0, Long.BYTES, 7, false);
    Runnable stat =
        () -> {
          assertThat(mapper.files().keptPages().tryFollowTimes(file)).isTrue();
          assertThat(mapping.load(0)).isEqualTo(7);
        };
    cluster.inParallel(Collections.nCopies(16, stat));
    assertThat(asked).as("theirs and that of a poll").hasSizeBetween(1, 2);
  }
}
