package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.FOUR;
import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** An append whose bytes arrive late, or whose answer is lost, while others go on appending. */
@SuppressWarnings({
  "MustBeClosedChecker",
  "NullAway.Init"
}) // each test makes a file, and close() ends all
class InterruptedAppendTest {
  private static final int STRIPE = 64 << 10;
  private static final byte[] LONG = RegionBytes.pattern(3 * STRIPE + 5, 1);

  enum Shape {
    PLAIN(Layout.plain(ONE)),
    REPLICATED(Layout.plain(ONE).withWanted(2)),
    STRIPED(Layout.striped(STRIPE, List.of(ONE, TWO))),
    BOTH(Layout.striped(STRIPE, List.of(ONE, TWO)).withWanted(2));

    @SuppressWarnings("ImmutableEnumChecker") // its lists are
    private final Layout layout;

    Shape(Layout layout) {
      this.layout = layout;
    }
  }

  enum Event {
    NOTHING,
    RESTART,
    MOVE,
    FAIL_OVER
  }

  private final SimulatedHomes homes = new SimulatedHomes(4);
  private final CompletableFuture<Void> waiting = new CompletableFuture<>();
  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private final Regions slow =
      homes.addOutsider("slow", GatedFabric.by((peer, bytes) -> waitIfHeld(peer))).regions();
  private final Regions other = homes.outsider.regions();
  private final RegionBytes slowBytes = new RegionBytes(slow);
  private final RegionBytes otherBytes = new RegionBytes(other);
  private final ByteArrayOutputStream expected = new ByteArrayOutputStream();
  private InodeId inode;

  /** Transfers of the slow host to this address wait until they are released. */
  private @Nullable InetSocketAddress held;

  InterruptedAppendTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    slowBytes.close();
    otherBytes.close();
    homes.close();
  }

  private void waitIfHeld(InetSocketAddress peer) {
    if (peer.equals(held)) {
      waiting.complete(null);
      homes.cluster.join(released);
    }
  }

  /**
   * Loses the answer to the next append that is made. The slow host reaches no home until the step
   * has run. The result completes then.
   */
  private CompletableFuture<Boolean> insteadOfAnswer(Runnable step) {
    CompletableFuture<Void> lost = new CompletableFuture<>();
    var _ =
        homes.network.intercept((call, responder, next) ->
            next.handle(
                call.request(),
                reply -> {
                  if (!(call.from().equals("slow")
                      && appends(call.request().getHome(), reply)
                      && lost.complete(null))) {
                    responder.reply(reply);
                  }
                }));
    Runnable release =
        homes.network.hold(
            call -> lost.isDone() && call.from().equals("slow") && call.request().hasHome());
    return homes.cluster.runInBackground(() -> {
      homes.cluster.join(lost);
      step.run();
      release.run();
    });
  }

  private static boolean appends(HomeCall call, Reply reply) {
    return reply.getErrno() == 0
        && (call.getAppend().getId() | call.getStore().getId() | call.getCommitAppend().getId())
            != 0;
  }

  private void restartWithoutRecords() {
    homes.host(ONE).kill();
    try {
      MountRecords.discardAppends(homes.host(ONE).memory().resolve(".."));
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    // The home compares the ages of the append and of its records. That is right only if it was
    // down for longer than a request travels.
    homes.cluster.pass(Duration.ofSeconds(1));
    homes.start(ONE);
  }

  private Layout layout() {
    return homes.layout(inode);
  }

  private void otherAppends(int count, int length) {
    try (Region file = other.open(inode, layout(), false)) {
      for (int i = 0; i < count; i++) {
        byte[] data = RegionBytes.pattern(length, 100 + i);
        assertThat(otherBytes.append(file, data)).isEqualTo(expected.size());
        expected.writeBytes(data);
      }
    }
  }

  private void happen(Event event) {
    switch (event) {
      case NOTHING -> {}
      case RESTART -> homes.restart(ONE);
      case MOVE -> {
        NodeId free = layout().partOf(FOUR) < 0 ? FOUR : THREE;
        assertThat(homes.move(inode, ONE, free)).isEmpty();
        homes.kill(ONE);
      }
      case FAIL_OVER -> homes.kill(ONE);
    }
  }

  private void assertHasExpectedBytes() {
    try (Region file = other.open(inode, layout(), false)) {
      assertThat(Arrays.mismatch(otherBytes.read(file, 0, 8 << 20), expected.toByteArray()))
          .isEqualTo(-1);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "PLAIN, NOTHING",
    "REPLICATED, FAIL_OVER",
    "STRIPED, NOTHING",
    "STRIPED, RESTART",
    "STRIPED, MOVE",
    "BOTH, FAIL_OVER"
  })
  void lateBytesOverwriteNothing(Shape shape, Event event) {
    inode = homes.make(shape.layout);
    try (Region file = slow.open(inode, layout(), false)) {
      assertThat(slowBytes.append(file, LONG)).isZero();
      expected.writeBytes(LONG);
      held = homes.outsider.metadata().node(shape.layout.hasSeveralParts() ? TWO : ONE).data();
      var late = homes.cluster.inBackground(() -> slowBytes.append(file, LONG));
      homes.cluster.join(waiting);

      happen(event);
      otherAppends(3, LONG.length);
      released.complete(null);

      assertThat(homes.cluster.join(late)).isEqualTo(expected.size());
      expected.writeBytes(LONG);
    }
    assertHasExpectedBytes();
  }

  @ParameterizedTest
  @CsvSource({
    "PLAIN, RESTART, 10",
    "PLAIN, RESTART, 100000",
    "PLAIN, MOVE, 10",
    "REPLICATED, MOVE, 100000",
    "REPLICATED, FAIL_OVER, 10",
    "STRIPED, RESTART, 100000",
    "STRIPED, MOVE, 100000",
    "BOTH, RESTART, 10",
    "BOTH, FAIL_OVER, 100000"
  })
  void anAppendWhoseAnswerIsLostIsMadeOnce(Shape shape, Event event, int length) {
    inode = homes.make(shape.layout);
    byte[] data = RegionBytes.pattern(length, 2);
    expected.writeBytes(data);
    var step =
        insteadOfAnswer(() -> {
          otherAppends(300, 10);
          happen(event);
        });
    try (Region file = slow.open(inode, layout(), false)) {
      assertThat(slowBytes.append(file, data)).isZero();
    }
    assertThat(step).isDone();
    assertHasExpectedBytes();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "STRIPED"})
  void aHomeWithoutItsRecordsSaysThatItCannotTell(Shape shape) {
    inode = homes.make(shape.layout);
    expected.writeBytes(LONG);
    var _ = insteadOfAnswer(this::restartWithoutRecords);
    try (Region file = slow.open(inode, layout(), false)) {
      assertThatThrownBy(() -> slowBytes.append(file, LONG)).hasMessageContaining("EIO");
    }
    assertHasExpectedBytes();
  }

  @Test
  void turnsThatEndWellChangeNoLayout() {
    inode = homes.make(Shape.STRIPED.layout);
    long version = layout().version();
    otherAppends(3, LONG.length);
    try (Region file = slow.open(inode, layout(), false)) {
      file.truncate(10);
      assertThat(slowBytes.append(file, LONG)).isEqualTo(10);
    }
    assertThat(layout().version()).isEqualTo(version);
    assertThat(homes.calls(ONE, "fence") + homes.calls(TWO, "fence")).isZero();
  }
}
