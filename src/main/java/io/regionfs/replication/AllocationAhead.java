package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.threads.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Has a backup allocate memory for the next bytes of a resync while the present ones are sent. That
 * may also extend it, so this is only for a backup that is not in sync: it gets its size at the
 * end.
 */
final class AllocationAhead {
  /** A backup gets memory for this many bytes in one call. */
  private static final long CALL_BYTES = 16 << 20;

  private final Environment environment;
  private final Region backup;

  /** The range of the latest call. */
  private long from;

  private long to;
  private CompletableFuture<Void> ended = CompletableFuture.completedFuture(null);
  private volatile @Nullable RuntimeException failure;

  AllocationAhead(Environment environment, Region backup) {
    this.environment = environment;
    this.backup = backup;
  }

  /** The resync begins again. */
  void rewind() {
    from = 0;
    to = 0;
  }

  /**
   * @param data where the bytes begin that are sent now
   * @param dataEnd where the next hole begins
   */
  void allocate(long data, long dataEnd) {
    if (data >= from) {
      await();
      if (data >= to) {
        call(data, dataEnd, Runnable::run);
        await();
      }
      call(to, dataEnd, environment::execute);
    }
  }

  private void call(long start, long dataEnd, Executor thread) {
    long end = Math.min(dataEnd, (start / CALL_BYTES + 1) * CALL_BYTES);
    from = start;
    if (end > start) {
      to = end;
      CompletableFuture<Void> call = new CompletableFuture<>();
      thread.execute(
          () -> {
            try {
              backup.allocate(FallocateMode.ALLOCATE, start, end - start);
            } catch (RuntimeException e) {
              failure = e;
            } finally {
              call.complete(null);
            }
          });
      ended = call;
    }
  }

  /** Waits for the latest call, which has a deadline, and throws its failure. */
  void await() {
    try {
      environment.await(ended);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while a copy gets memory", e);
    }
    RuntimeException why = failure;
    if (why != null) {
      throw why instanceof FsException refusal && refusal.errno() != Errno.EINTR
          ? refusal
          : new FsException(Errno.EIO, "the copy got no memory", why);
    }
  }
}
