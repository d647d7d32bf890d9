package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.AppendLock;
import io.regionfs.proto.HomeCall;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A change of a striped file ends although others keep changing the file's size. */
class StarvedWritesTest extends WorstMoments {
  private static final long SIZE = 256 << 10;

  private InodeId file;
  private NodeHost home;
  private Program writer;

  @BeforeEach
  void makeStripedFile() {
    NodeHost.Node first = start(4).get(0);
    file = makeFile(first, directory(first, "replicas", "2", "stripe", "2x64K"));
    home = cluster.host(cluster.consensus.layoutOf(file).home());
    writer = new Program(start(1).get(0));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriteEndsAlthoughTheFileShrinksDuringEachAttempt(boolean writesBack) {
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, (int) SIZE, 1, false);
      delay(fromWriter(call -> true), Duration.ofMillis(100));
      var written =
          cluster.runInBackground(
              writesBack ? () -> writeBack(2) : () -> writer.write(open, 0, 8, 2, false));

      resizeUntil(written, SIZE / 2);

      assertThat(written).isCompletedWithValue(true);
      assertThat(writer.read(open, 0, 16)).containsExactly(2, 1);
    }
  }

  /** The write finds the file too short without the turn, and long enough with it. */
  @Test
  void aWriteTakesFewTurnsAlthoughTheEndKeepsPassingIt() {
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
      Predicate<Network.Call> asks = fromWriter(HomeCall::hasReserveAppend);
      Predicate<Network.Call> stores = fromWriter(HomeCall::hasStore);
      cluster.network.intercept((call, responder, next) -> {
        if (asks.test(call) || stores.test(call)) {
          long size = asks.test(call) ? SIZE : 0;
          var _ = cluster.runInBackground(() -> truncate(home.node(), file, size));
        }
        cluster.scheduler.after(
            asks.or(stores).test(call) ? Duration.ofMillis(100).toNanos() : 0,
            () -> next.handle(call.request(), responder));
      });
      List<Network.Call> turns = cluster.network.record(fromWriter(HomeCall::hasCommitAppend));

      var written = cluster.runInBackground(() -> writer.write(open, 8, 8, 2, false));
      cluster.pass(Duration.ofSeconds(5));

      assertThat(written).isCompletedWithValue(true);
      assertThat(turns).hasSizeBetween(1, 3);
    }
  }

  @Test
  void anAllocationKeepsItsPlaceForItsSecondTurn() {
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
      AppendLock turn = home.node().core().lent().find(file).appendTurn();
      AppendLock.Waiter other = new AppendLock.Waiter(home.id(), 1, 0);
      assertThat(turn.tryEnter(other)).isTrue();
      var allocated = cluster.runInBackground(() -> open.allocate(FallocateMode.ALLOCATE, 0, SIZE));
      cluster.pass(Duration.ofSeconds(3));
      Runnable proceed = cluster.network.hold(fromWriter(HomeCall::hasAllocate));
      turn.leave();
      cluster.pass(Duration.ofMillis(500));
      assertThat(turn.tryEnter(other)).isTrue();
      proceed.run();
      cluster.pass(Duration.ofMillis(500));

      turn.leave();

      assertThat(turn.tryEnter(other)).as("a newcomer gets the turn").isFalse();
      assertThat(cluster.join(allocated)).isTrue();
    }
  }

  private void writeBack(long number) {
    try (TransferBuffer page = writer.node.files().newBuffer(Long.BYTES);
        Region region =
            writer
                .node
                .core()
                .home()
                .regions()
                .open(file, cluster.consensus.layoutOf(file), false)) {
      RawMemory.putLong(page.address(), number);
      region.overwrite(0, page, 0, ChangedBytes.whole(Long.BYTES));
    }
  }

  private void resizeUntil(CompletableFuture<Boolean> done, long least) {
    long end = cluster.scheduler.now() + Duration.ofSeconds(8).toNanos();
    while (!done.isDone() && cluster.scheduler.now() < end) {
      truncate(home.node(), file, least);
      truncate(home.node(), file, SIZE);
      cluster.pass(Duration.ofMillis(20));
    }
  }

  private Predicate<Network.Call> fromWriter(Predicate<HomeCall> which) {
    return call ->
        call.from().equals(writer.toString())
            && call.request().hasHome()
            && which.test(call.request().getHome());
  }

  private void delay(Predicate<Network.Call> which, Duration time) {
    cluster.network.intercept((call, responder, next) ->
        cluster.scheduler.after(
            which.test(call) ? time.toNanos() : 0, () -> next.handle(call.request(), responder)));
  }
}
