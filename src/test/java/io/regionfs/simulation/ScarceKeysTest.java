package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.proto.Request;
import io.regionfs.simulation.SimulatedFabric.Keys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Other hosts use more files, stripes or bytes than their home may register. */
@SuppressWarnings("MustBeClosedChecker") // files end with their simulated process
class ScarceKeysTest extends WorstMoments {
  private static final int BYTES = 64 << 10;
  private static final int FILES = 24;
  private static final Keys FEW = new Keys(8, 1 << 30, Long.MAX_VALUE);

  private NodeHost home;
  private NodeHost peer;
  private Program program;
  private InodeId top;
  private final List<OpenFile> files = new ArrayList<>();
  private List<Network.Call> connections;
  private List<Network.Call> exposes;

  static Stream<Keys> shortages() {
    return Stream.of(
        FEW,
        new Keys(1000, 8 * BYTES, Long.MAX_VALUE),
        new Keys(1000, BYTES / 2, Long.MAX_VALUE),
        new Keys(1000, 1 << 30, 8 * BYTES));
  }

  private void begin(Keys keys, String... attributes) {
    cluster.keys = keys;
    home = cluster.add(AMPLE_BYTES, "dirsync");
    peer = cluster.add(AMPLE_BYTES, "dirsync");
    program = new Program(peer.node());
    top = directory(home.node(), attributes);
    connections = record(Request::hasIntroduction);
    exposes = record(request -> request.getHome().hasExpose());
  }

  private List<Network.Call> record(Predicate<Request> which) {
    return cluster.network.record(
        call -> call.from().equals(peer.name) && which.test(call.request()));
  }

  private InodeId fileOf(int number) {
    InodeId file = home.files().makeFile(top, Name.of("f" + number), 0666, Program.CALLER).inode();
    try (OpenFile own = open(home.node(), file)) {
      new Program(home.node()).write(own, 0, BYTES, number, false);
    }
    return file;
  }

  private void openFiles() {
    for (int i = 0; i < FILES; i++) {
      files.add(open(peer.node(), fileOf(i)));
    }
  }

  private void read(int from, int to) {
    for (int i = from; i < to; i++) {
      assertThat(program.read(files.get(i), 8, 8)).containsExactly(i);
    }
  }

  @ParameterizedTest
  @MethodSource("shortages")
  void noConnectionEnds(Keys keys) {
    begin(keys);
    openFiles();
    cluster.inParallel(
        IntStream.range(0, 4).<Runnable>mapToObj(thread -> () -> useAtRandom(thread)).toList());
    assertThat(connections).hasSize(1);
    assertThat(home.lent().keyRounds().current()).isGreaterThan(2);
    assertThat(home.lent().status().exposures()).isLessThanOrEqualTo(keys.most());
    assertThat(home.lent().status().pinnedBytes()).isLessThanOrEqualTo(keys.pinBudgetBytes());
  }

  private void useAtRandom(int thread) {
    Program own = new Program(peer.node());
    for (int step = 0; step < 40; step++) {
      OpenFile file = files.get(4 * cluster.scheduler.random.nextInt(FILES / 4) + thread);
      own.write(file, 0, BYTES, step, false);
      cluster.pass(Duration.ofMillis(800));
      assertThat(Arrays.stream(own.read(file, 0, BYTES)).distinct()).containsExactly((long) step);
    }
  }

  @Test
  void keysPassToTheFilesThatAreUsedNow() {
    begin(FEW);
    openFiles();
    read(0, FILES);
    cluster.pass(Duration.ofSeconds(21));
    read(FILES - 6, FILES);
    exposes.clear();
    cluster.pass(Duration.ofMinutes(1));
    read(FILES - 6, FILES);
    assertThat(exposes).isEmpty();
    read(0, FILES);
    assertThat(connections).hasSize(1);
  }

  @Test
  void anIdleHostNoticesThatItsKeysAreGone() {
    begin(FEW);
    openFiles();
    read(0, 6);
    Program other = new Program(cluster.add(AMPLE_BYTES, "dirsync").node());
    for (int i = FILES; i < 2 * FILES; i++) {
      assertThat(other.read(open(other.node, fileOf(i)), 0, 8)).containsExactly(i);
      cluster.pass(Duration.ofSeconds(2));
    }
    exposes.clear();
    read(0, 6);
    assertThat(exposes).hasSize(6);
    assertThat(connections).hasSize(1);
  }

  @Test
  void aLoanThatIsNeverReturnedEnds() {
    begin(FEW);
    openFiles();
    Runnable heal = cluster.network.drop(call -> call.request().getHome().hasReturnLoan());
    read(0, 8);
    heal.run();
    cluster.network.delayRepeatedRefusals();
    assertThat(cluster.join(cluster.runInBackground(() -> read(8, FILES)))).isTrue();
    assertThat(connections).hasSize(1);
  }

  /** A whole file exceeds what the home may pin, so only the oldest loan can have it. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aTransferThatBreaksOffReturnsItsLoan(boolean interrupted) {
    begin(new Keys(1000, BYTES / 2, Long.MAX_VALUE));
    InodeId file = fileOf(0);
    OpenFile broken = open(peer.node(), file);
    OpenFile next = open(peer.node(), fileOf(1));
    Runnable answer = cluster.network.holdReplies(call -> call.request().getHome().hasExpose());
    Running read = inBackground(() -> program.read(broken, 0, BYTES));
    cluster.pass(Duration.ofMillis(100));
    if (!interrupted) {
      truncate(home.node(), file, 0); // closes the lent keys, whose use ends the connection
    }
    long before = cluster.network.transfers();
    answer.run();
    cluster.await(() -> cluster.network.transfers() > before, () -> "the read does not go on");
    if (interrupted) {
      read.thread().interrupt();
    }
    cluster.join(read.failure());
    cluster.network.delayRepeatedRefusals();
    long start = cluster.scheduler.now();

    assertThat(new Program(peer.node()).read(next, 0, BYTES)).containsOnly(1);

    assertThat(Duration.ofNanos(cluster.scheduler.now() - start)).isLessThan(Duration.ofSeconds(2));
  }

  /** Without the needed part, the caller looks old to the home, and the answer to the caller. */
  @Test
  void aReleaseWithoutRoundsConnectsAgain() {
    begin(FEW);
    cluster.network.intercept((call, responder, next) -> {
      Request.Builder old = call.request().toBuilder();
      if (old.getHome().hasExpose()) {
        old.getHomeBuilder().getExposeBuilder().clearNeededOffset().clearNeededLength();
      }
      next.handle(old.build(), responder);
    });
    openFiles();
    read(0, FILES);
    read(0, FILES);
    assertThat(connections).hasSizeGreaterThan(1);
    assertThat(home.lent().status().exposures()).isEqualTo(FEW.most());
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void moreStripesThanKeysAreReadWithoutCalls(boolean pins, boolean peerWrites) {
    int stripes = 200;
    cluster.device = new SimulatedFabric.Device(AtomicCapability.GLOBAL, pins);
    begin(new Keys(32, 1 << 30, Long.MAX_VALUE), "stripe", "2x64K");
    InodeId file = makeFile(home.node(), top);
    Program writer = peerWrites ? program : new Program(home.node());
    try (OpenFile open = open(writer.node, file)) {
      for (int i = 0; i < stripes; i++) {
        writer.write(open, (long) i * BYTES, BYTES, i, false);
      }
    }
    if (pins && peerWrites) {
      cluster.pass(Duration.ofSeconds(21)); // the writer's keys could not grow
    }
    exposes.clear();
    try (OpenFile open = open(peer.node(), file)) {
      for (long i = 0; i < 2L * stripes; i++) {
        long stripe = i * 77 % stripes;
        assertThat(program.read(open, stripe * BYTES + 8 * i, 8)).containsExactly(stripe);
      }
    }
    assertThat(exposes).hasSize(1);
    assertThat(connections).hasSize(1);
  }
}
