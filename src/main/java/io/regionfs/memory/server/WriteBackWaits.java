package io.regionfs.memory.server;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Lets calls wait for write-backs of {@link MappedFiles} and for recalls of buffers. A caller takes
 * silence for a lost message and gives up its connection, so it gets EAGAIN before its deadline.
 * Thread-safe, without locks.
 */
final class WriteBackWaits {
  private static final Duration HELD = Duration.ofMillis(250);

  /** From the end of a write-back, for the last repetition of its call. */
  private static final Duration REMEMBERED = Duration.ofMinutes(1);

  private final Environment environment;

  /** By ticket: the write-backs that have outlasted a call. */
  private final Map<Long, CompletableFuture<Void>> slow = new ConcurrentHashMap<>();

  WriteBackWaits(Environment environment) {
    this.environment = environment;
  }

  /** Completes with the write-back, or fails with EAGAIN. */
  CompletableFuture<Void> briefly(CompletableFuture<Void> writeBack) {
    return environment
        .completeAfter(writeBack.thenApply(done -> true), HELD, false)
        .thenAccept(inTime -> {
          if (!inTime) {
            throw new FsException(Errno.EAGAIN, "the home awaits mapped pages or buffered writes");
          }
        });
  }

  /**
   * As {@link #briefly}. A repeated call waits for the write-back of the first one, because a new
   * one may take as long again.
   */
  CompletableFuture<Void> forTicket(long ticket, Supplier<CompletableFuture<Void>> start) {
    CompletableFuture<Void> begun = slow.get(ticket);
    CompletableFuture<Void> writeBack = begun != null ? begun : start.get();
    return briefly(writeBack)
        .whenComplete((done, failure) -> {
          if (failure != null && slow.putIfAbsent(ticket, writeBack) == null) {
            var _ = writeBack.whenComplete((ended, failed) -> forgetLater(ticket));
          }
        });
  }

  private void forgetLater(long ticket) {
    var _ = environment.schedule(REMEMBERED, () -> slow.keySet().remove(ticket));
  }
}
