package io.regionfs.memory.server;

import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.proto.AskLoad;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.HostLoad;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells other hosts how much memory this one has now. Never makes the calling thread wait. */
final class LoadCalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LoadCalls.class);

  /** Shorter than the deadline of a call. A removal may be waiting for a silent host. */
  private static final Duration REMOVALS = Duration.ofMillis(1500);

  private final LentMemory memory;
  private final @Nullable Replicator replicator;
  private final Workers workers;
  private volatile Runnable finishRemovals = () -> {};

  LoadCalls(LentMemory memory, @Nullable Replicator replicator) {
    this.memory = memory;
    this.replicator = replicator;
    this.workers = new Workers(memory.environment(), "home-load", 1);
  }

  void finishRemovalsBy(Runnable task) {
    finishRemovals = task;
  }

  void answer(AskLoad ask, Consumer<Reply> reply) {
    if (!ask.getAfterRemovals() || replicator == null) {
      reply.accept(load(false));
      return;
    }
    Replicator backups = replicator;
    CompletableFuture<Boolean> freed =
        memory.environment().completeAfter(new CompletableFuture<>(), REMOVALS, false);
    var _ = freed.thenAccept(all -> reply.accept(load(!all && memory.isFreeing())));
    workers.executeUnlessClosed(() -> {
      try {
        finishRemovals.run();
      } catch (FsException e) {
        LOG.debug("Removed files may still hold memory: {}", e.getMessage());
      }
      var unusedToo =
          memory.removalsInProgress().thenRun(() -> backups.afterDrops(() -> freed.complete(true)));
    });
  }

  private Reply load(boolean stillFreeing) {
    HostLoad.Builder load =
        HostLoad.newBuilder()
            .setCapacityBytes(memory.offeredBytes())
            .setUsedBytes(memory.takenBytes())
            .setDrained(memory.isDraining())
            .setStillFreeing(stillFreeing);
    return Reply.newBuilder().setHome(HomeReply.newBuilder().setLoad(load)).build();
  }

  @Override
  public void close() {
    workers.closeAndAwait(REMOVALS);
  }
}
