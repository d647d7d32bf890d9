package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.THREE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcHandler;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** An append whose bytes arrive late, or whose answer is lost, while others go on appending. */
@Timeout(120)
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class InterruptedAppendTest {
  private static final InodeId INODE = new InodeId(1);
  private static final NodeId FOUR = new NodeId(10);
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

  private interface Step {
    void run() throws Exception;
  }

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device, ONE, TWO, THREE, FOUR);
  private final HoldableFabric slowFabric = new HoldableFabric(device.open());
  private final Fabric otherFabric = device.open();

  /** Runs when the next append has been made, and its answer is lost then. */
  private final AtomicReference<@Nullable Step> beforeAnswer = new AtomicReference<>();

  private final RemoteRegions slowHost = homes.remote(slowFabric, LosingAnswers::new);
  private final RemoteRegions otherHost = homes.remote(otherFabric);
  private final Regions slow = homes.following(slowHost);
  private final Regions other = homes.following(otherHost);
  private final RegionBytes slowBytes = new RegionBytes(slow);
  private final RegionBytes otherBytes = new RegionBytes(other);
  private final ByteArrayOutputStream expected = new ByteArrayOutputStream();

  InterruptedAppendTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    slowFabric.release();
    slowBytes.close();
    otherBytes.close();
    slowHost.close();
    otherHost.close();
    homes.close();
    slowFabric.close();
    otherFabric.close();
    device.close();
  }

  private final class LosingAnswers implements RpcTransport {
    private final RpcTransport transport;

    LosingAnswers(RpcTransport transport) {
      this.transport = transport;
    }

    @Override
    public RpcClient client(InetSocketAddress peer) {
      RpcClient client = transport.client(peer);
      return new RpcClient() {
        @Override
        public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
            throws RpcException, InterruptedException {
          Reply reply = client.call(request, deadline, abandoned);
          Step step = appends(request.getHome(), reply) ? beforeAnswer.getAndSet(null) : null;
          if (step == null) {
            return reply;
          }
          try {
            step.run();
          } catch (Exception e) {
            throw new AssertionError(e);
          }
          throw new RpcException(RpcException.Outcome.UNKNOWN, "the answer is lost");
        }

        @Override
        public void close() {
          client.close();
        }
      };
    }

    private boolean appends(HomeCall call, Reply reply) {
      return reply.getErrno() == 0
          && (call.getAppend().getId() | call.getStore().getId() | call.getCommitAppend().getId())
              != 0;
    }

    @Override
    public RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException {
      return transport.serve(listen, handler);
    }

    @Override
    public void close() {}
  }

  private Layout layout() {
    return homes.attributes(INODE).layout();
  }

  private void make(Shape shape) {
    homes.declare(INODE, shape.layout);
    other.open(INODE, shape.layout, true).close();
    if (shape.layout.wanted() > 1) {
      other.keepCopies(INODE, shape.layout, shape.layout.wanted());
    }
  }

  private void otherAppends(int count, int length) {
    try (Region file = other.open(INODE, layout(), false)) {
      for (int i = 0; i < count; i++) {
        byte[] data = RegionBytes.pattern(length, 100 + i);
        assertThat(otherBytes.append(file, data)).isEqualTo(expected.size());
        expected.writeBytes(data);
      }
    }
  }

  private void happen(Event event) throws Exception {
    switch (event) {
      case NOTHING -> {}
      case RESTART -> homes.restart(ONE);
      case MOVE -> {
        NodeId free = layout().partOf(FOUR) < 0 ? FOUR : THREE;
        assertThat(homes.move(INODE, ONE, free)).isEmpty();
        homes.kill(ONE);
      }
      case FAIL_OVER -> homes.kill(ONE);
    }
  }

  private void assertHasExpectedBytes() {
    try (Region file = other.open(INODE, layout(), false)) {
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
  void lateBytesOverwriteNothing(Shape shape, Event event, @TempDir Path records) throws Exception {
    homes.keepRecordsIn(records);
    make(shape);
    try (Region file = slow.open(INODE, layout(), false)) {
      assertThat(slowBytes.append(file, LONG)).isZero();
      expected.writeBytes(LONG);
      slowFabric.hold(homes.dataAddress(shape.layout.hasSeveralParts() ? TWO : ONE));
      FutureTask<Long> late = new FutureTask<>(() -> slowBytes.append(file, LONG));
      DaemonThreads.start(late, "late-append");
      slowFabric.awaitTransfer();

      happen(event);
      otherAppends(3, LONG.length);
      slowFabric.release();

      assertThat(late.get()).isEqualTo(expected.size());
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
  void anAppendWhoseAnswerIsLostIsMadeOnce(
      Shape shape, Event event, int length, @TempDir Path records) throws Exception {
    homes.keepRecordsIn(records);
    make(shape);
    byte[] data = RegionBytes.pattern(length, 2);
    expected.writeBytes(data);
    beforeAnswer.set(
        () -> {
          otherAppends(300, 10);
          happen(event);
        });
    try (Region file = slow.open(INODE, layout(), false)) {
      assertThat(slowBytes.append(file, data)).isZero();
    }
    assertThat(beforeAnswer.get()).isNull();
    assertHasExpectedBytes();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "STRIPED"})
  void aHomeWithoutItsRecordsSaysThatItCannotTell(Shape shape) {
    make(shape);
    expected.writeBytes(LONG);
    beforeAnswer.set(() -> homes.restart(ONE));
    try (Region file = slow.open(INODE, layout(), false)) {
      assertThatThrownBy(() -> slowBytes.append(file, LONG)).hasMessageContaining("EIO");
    }
    assertHasExpectedBytes();
  }

  @Test
  void turnsThatEndWellChangeNoLayout() {
    make(Shape.STRIPED);
    long version = layout().version();
    otherAppends(3, LONG.length);
    try (Region file = slow.open(INODE, layout(), false)) {
      file.truncate(10);
      assertThat(slowBytes.append(file, LONG)).isEqualTo(10);
    }
    assertThat(layout().version()).isEqualTo(version);
    assertThat(homes.calls(ONE, "fence") + homes.calls(TWO, "fence")).isZero();
  }
}
