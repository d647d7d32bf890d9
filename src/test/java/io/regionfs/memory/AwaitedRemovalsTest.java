package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A host that is still freeing a removed file is not taken for full. */
class AwaitedRemovalsTest {
  private final SimulatedHomes homes = new SimulatedHomes(1);

  AwaitedRemovalsTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
  }

  @Test
  void aDropThatHasBegunIsAwaited() {
    InodeId inode = homes.make(1);
    LentMemory memory = homes.host(ONE).lent();
    CompletableFuture<Void> reading = new CompletableFuture<>();
    memory.environment().execute(() -> readSlowly(memory, inode, reading));
    homes.cluster.eventually(() -> assertThat(reading).isDone());
    memory.environment().execute(() -> memory.drop(inode));
    homes.cluster.pass(Duration.ofMillis(10));
    assertThat(homes.usedBytes(ONE)).isPositive();

    homes.outsider.remote().newSurvey().awaitRemovals();

    assertThat(homes.usedBytes(ONE)).isZero();
  }

  private static void readSlowly(LentMemory memory, InodeId inode, CompletableFuture<Void> begun) {
    try (Region region = memory.open(inode, ONE, true);
        AnonymousBuffer buffer = new AnonymousBuffer(1)) {
      region.write(0, buffer, 0, 1);
      region.read(
          0,
          1,
          buffer,
          (address, length) -> {
            begun.complete(null);
            try {
              memory.environment().sleep(Duration.ofSeconds(1));
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
          });
    }
  }

  @Test
  void aHostIsAskedAgainForAsLongAsItFreesALargeFile() {
    AtomicInteger left = new AtomicInteger(5);
    var _ =
        homes.network.intercept((call, responder, next) -> {
          if (call.request().getHome().getLoad().getAfterRemovals() && left.get() > 0) {
            left.decrementAndGet();
            Reply.Builder reply = Reply.newBuilder();
            reply.getHomeBuilder().getLoadBuilder().setStillFreeing(true);
            responder.reply(reply.build());
          } else {
            next.handle(call.request(), responder);
          }
        });

    homes.outsider.remote().newSurvey().awaitRemovals();

    assertThat(left).hasValue(0);
  }
}
