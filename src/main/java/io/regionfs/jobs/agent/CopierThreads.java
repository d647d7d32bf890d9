package io.regionfs.jobs.agent;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * An agent's threads that do what {@code persist --assist} does. They are not in the node, where
 * they would wait for their own mount. Thread-safe.
 */
public final class CopierThreads {
  private static final long END_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Work work;
  private final List<Thread> threads = new CopyOnWriteArrayList<>();
  private final CountDownLatch end = new CountDownLatch(1);

  /**
   * @param bucketOptions as on the command line
   */
  public record Job(String directory, String target, List<String> bucketOptions) {}

  public record Wanted(List<Job> jobs) {}

  /** The copier itself. */
  public interface Work {
    /** Reports that it takes orders, and returns after the end. */
    void assist(Job job, Runnable onReady, CountDownLatch end)
        throws IOException, InterruptedException;
  }

  CopierThreads(Work work) {
    this.work = work;
  }

  /** Returns when all take orders. */
  void start(Wanted wanted) throws InterruptedException {
    for (Job job : wanted.jobs) {
      CompletableFuture<String> failure = new CompletableFuture<>();
      threads.add(DaemonThreads.start(() -> run(job, failure), "copier"));
      try {
        if (!failure.get().isEmpty()) {
          throw new CommandException(
              "warning: its files will be copied through the host of 'run': " + failure.get());
        }
      } catch (ExecutionException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  /** A later failure is dropped: the pass reports a copier that does not answer. */
  private void run(Job job, CompletableFuture<String> failure) {
    try {
      work.assist(job, () -> failure.complete(""), end);
    } catch (IOException | InterruptedException | RuntimeException | Error e) {
      failure.complete(Agent.reason(e));
    }
  }

  /** Does not wait for long for a copier that hangs in the mount or the target. */
  void end() throws InterruptedException {
    cancel();
    long deadline = System.nanoTime() + END_NANOS;
    for (Thread thread : threads) {
      TimeUnit.NANOSECONDS.timedJoin(thread, deadline - System.nanoTime());
    }
  }

  /** Does not wait. */
  void cancel() {
    end.countDown();
  }
}
