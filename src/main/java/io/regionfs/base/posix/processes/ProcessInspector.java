package io.regionfs.base.posix.processes;

import io.regionfs.base.threads.DaemonThreads;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Inspects other processes, with a deadline.
 *
 * <p>The files syscall, stat, maps and fd in /proc/PID, and pidfd_getfd(2), may need locks that the
 * process holds during execve(2) or a page fault. The process may be waiting for this node then,
 * and only a fatal signal ends the reader's wait. So a helper thread reads, and the caller goes on
 * without the result if it is late. The file status and the id maps need no such lock.
 *
 * <p>Thread-safe. Source: lock_trace and do_task_stat in fs/proc, mm_access in kernel/fork.c.
 */
public final class ProcessInspector {
  /** For callers that can do without the result. */
  public static final ProcessInspector BRIEF = new ProcessInspector(Duration.ofMillis(500));

  /** For callers that fail without the result, which a busy machine must not cause. */
  public static final ProcessInspector PATIENT = new ProcessInspector(Duration.ofSeconds(10));

  private static final int MOST_HELPERS = 512;

  private final Duration patience;
  private final Executor helpers = DaemonThreads.pool(MOST_HELPERS, "inspection");

  /** By inspected thread. Another look at it would wait for the same lock. */
  private final Map<Long, CompletableFuture<?>> overdue = new ConcurrentHashMap<>();

  ProcessInspector(Duration patience) {
    this.patience = patience;
  }

  /**
   * Returns the result of the look, or {@code unknown} if it is late or the caller is interrupted.
   *
   * @param thread the inspected thread or process; 0 for one of another PID namespace
   */
  public <T> T of(long thread, Supplier<T> look, T unknown) {
    return of(thread, look, unknown, late -> {});
  }

  /**
   * The same for a result that has to be closed.
   *
   * @param discard gets the result if the caller does not
   */
  public <T> T of(long thread, Supplier<T> look, T unknown, Consumer<T> discard) {
    if (thread == 0 || overdue.containsKey(thread)) {
      return unknown;
    }
    CompletableFuture<T> result = CompletableFuture.supplyAsync(look, helpers);
    try {
      return result.get(patience.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw new IllegalStateException("the look at thread " + thread + " has failed", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (TimeoutException e) {
      overdue.put(thread, result);
    }
    var _ =
        result.whenComplete((late, failure) -> overdue.remove(thread, result)).thenAccept(discard);
    return unknown;
  }

  /** As {@link Processes#isRunning}. A process that holds its locks is running. */
  public boolean isRunning(long pid, long start) {
    return start != 0 && of(pid, () -> Processes.isRunning(pid, start), true);
  }
}
