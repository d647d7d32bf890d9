package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Calls whose deadlines grow with their ranges get no answer. */
class LongCallsTest extends WorstMoments {
  private static final long TERABYTE = 1L << 40;
  private static final Duration A_WHILE = Duration.ofSeconds(20);

  @Test
  void aLostCallForAVastHoleInABackupIsRepeatedSoon() {
    Program home = new Program(start(2).get(0));
    InodeId file = makeFile(home.node, directory(home.node, "replicas", "2"));
    try (OpenFile open = open(home.node, file)) {
      home.write(open, 0, 16, 1, false);
      Runnable heal = cluster.network.drop(LongCallsTest::allocates);
      CompletableFuture<?> punched = allocate(home, open, FallocateMode.PUNCH_HOLE);
      heal.run();
      cluster.pass(A_WHILE);

      assertThat(punched).isCompleted();
      assertThat(home.read(open, 0, 16)).containsExactly(1, 0);
    }
  }

  @Test
  void aLargeAllocationIsAwaitedOnlyWhileItsHomeAnswersHeartbeats() {
    List<NodeHost.Node> nodes = start(2);
    InodeId file = makeFile(nodes.get(0), directory(nodes.get(0)));
    try (OpenFile own = open(nodes.get(0), file)) {
      new Program(nodes.get(0)).write(own, 0, 8, 1, false);
    }
    Program far = new Program(nodes.get(1));
    try (OpenFile open = open(far.node, file)) {
      List<Network.Call> calls = cluster.network.record(LongCallsTest::allocates);
      Runnable heal = cluster.network.drop(LongCallsTest::allocates);
      CompletableFuture<?> allocated = allocate(far, open, FallocateMode.ALLOCATE);
      heal.run();
      cluster.pass(A_WHILE);
      assertThat(calls).hasSize(1);
      assertThat(allocated).isNotDone();

      Runnable reconnect = cluster.network.isolate(cluster.nodes.get(0).name);
      cluster.pass(A_WHILE);
      assertThat(allocated).isCompletedExceptionally();
      reconnect.run();
    }
  }

  private static boolean allocates(Network.Call call) {
    return call.request().getHome().hasAllocate();
  }

  /** Returns when the call has been sent. */
  private CompletableFuture<?> allocate(Program program, OpenFile file, FallocateMode mode) {
    CompletableFuture<?> ended =
        CompletableFuture.runAsync(
            () -> file.allocate(mode, 8, TERABYTE), program.node.process()::execute);
    cluster.pass(Duration.ofMillis(500));
    assertThat(ended).isNotDone();
    return ended;
  }
}
