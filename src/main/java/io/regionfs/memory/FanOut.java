package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Does something at several hosts at the same time. */
public final class FanOut {
  /** For the transfer of less, it takes longer to wake another thread. */
  public static final int LEAST_BYTES = 256 << 10;

  private FanOut() {}

  /**
   * Returns when all works have ended, as they use the caller's memory. This thread does the first.
   * An interrupt of this thread interrupts all.
   *
   * @throws RuntimeException that of one which has failed
   */
  public static void run(Environment environment, List<Runnable> works) {
    Workers others = new Workers(environment, "stripes", works.size());
    List<CompletableFuture<Void>> results = new ArrayList<>();
    try {
      for (Runnable work : works.subList(1, works.size())) {
        results.add(CompletableFuture.runAsync(AttemptGuard.inherited(work), others));
      }
      works.get(0).run();
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        others.close();
      }
      throw e;
    } finally {
      await(
          environment,
          others,
          CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new)));
    }
    results.forEach(FanOut::requireSuccess);
  }

  private static void await(Environment environment, Workers others, CompletableFuture<Void> all) {
    boolean interrupted = false;
    while (!all.isDone() && !others.ended().isDone()) {
      try {
        environment.await(others.isClosed() ? others.ended() : all);
      } catch (InterruptedException e) {
        interrupted = true;
        others.close();
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private static void requireSuccess(CompletableFuture<Void> result) {
    if (!result.isDone()) {
      throw new FsException(Errno.EINTR, "interrupted before all hosts were asked");
    }
    try {
      result.getNow(null);
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException failure ? failure : e;
    }
  }
}
