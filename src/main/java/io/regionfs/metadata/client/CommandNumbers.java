package io.regionfs.metadata.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Gives the commands of a client their sequence numbers. The service keeps only a client's latest
 * replies. So a number is given out only when all numbers that are smaller by {@link #WINDOW} or
 * more have ended.
 */
final class CommandNumbers {
  /** Must not exceed the number of replies that the service keeps for a client. */
  static final int WINDOW = 1024;

  private final Environment environment;

  /** Which commands after {@link #acknowledged} have ended. Bit 0 is the first of them. */
  @GuardedBy("this")
  private BitSet ended = new BitSet(WINDOW);

  @GuardedBy("this")
  private long acknowledged;

  @GuardedBy("this")
  private long last;

  /** Completes when the window moves. Null: nobody waits for that. */
  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> moved;

  CommandNumbers(Environment environment) {
    this.environment = environment;
  }

  /** The next number; waits while too many are under way. Must be followed by {@link #end}. */
  long begin() throws InterruptedException {
    while (true) {
      CompletableFuture<Void> room;
      synchronized (this) {
        if (last - acknowledged < WINDOW) {
          return ++last;
        }
        moved = moved != null ? moved : new CompletableFuture<>();
        room = moved;
      }
      environment.await(room);
    }
  }

  /** Ends a command. The client never asks for its reply again. */
  synchronized void end(long sequence) {
    ended.set((int) (sequence - acknowledged - 1));
    int done = ended.nextClearBit(0);
    if (done > 0) {
      ended = ended.get(done, WINDOW);
      acknowledged += done;
      if (moved != null) {
        moved.complete(null);
        moved = null;
      }
    }
  }

  /** The largest number up to which all commands have ended. */
  synchronized long acknowledged() {
    return acknowledged;
  }
}
