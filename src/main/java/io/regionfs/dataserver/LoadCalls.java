package io.regionfs.dataserver;

import io.regionfs.proto.AskLoad;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.HostLoad;
import io.regionfs.proto.Reply;
import io.regionfs.replication.Replicator;
import io.regionfs.store.LentMemory;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Tells other hosts how much memory this one has now. Never makes the calling thread wait. */
final class LoadCalls implements AutoCloseable {
  /** Shorter than the deadline of a call. A removal may be waiting for a silent host. */
  private static final Duration REMOVALS = Duration.ofMillis(1500);

  private final LentMemory memory;
  private final @Nullable Replicator replicator;
  private final Workers workers;
  private volatile Runnable closeRemoved = () -> {};

  LoadCalls(LentMemory memory, @Nullable Replicator replicator) {
    this.memory = memory;
    this.replicator = replicator;
    this.workers = new Workers(memory.environment(), "home-load", 1);
  }

  void closeRemovedBy(Runnable task) {
    closeRemoved = task;
  }

  void answer(AskLoad ask, Consumer<Reply> reply) {
    if (!ask.getAfterRemovals() || replicator == null) {
      reply.accept(load());
      return;
    }
    Replicator backups = replicator;
    CompletableFuture<Boolean> freed =
        memory.environment().completeAfter(new CompletableFuture<>(), REMOVALS, false);
    var unused = freed.thenRun(() -> reply.accept(load()));
    workers.executeUnlessClosed(
        () -> {
          closeRemoved.run();
          backups.afterDrops(() -> freed.complete(true));
        });
  }

  private Reply load() {
    HostLoad.Builder load =
        HostLoad.newBuilder()
            .setCapacityBytes(memory.offeredBytes())
            .setUsedBytes(memory.takenBytes())
            .setDrained(memory.isDraining());
    return Reply.newBuilder().setHome(HomeReply.newBuilder().setLoad(load)).build();
  }

  @Override
  public void close() {
    workers.closeAndAwait(REMOVALS);
  }
}
