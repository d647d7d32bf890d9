package io.regionfs.base.posix;

import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.base.threads.ThreadPool;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes system calls that no signal ends. A thread in such a call outlives a kill, and so does its
 * table of descriptors with all ports and file locks. So after {@link #isolate} the calls are made
 * by threads that share a table of their own. A descriptor that such a call returns is valid only
 * in further calls of this object. Thread-safe.
 */
public final class IsolatedCalls implements AutoCloseable {
  private static final int SPARE_THREADS = 4;

  /**
   * @param starter keeps the table. Threads inherit it, so this one starts all others.
   * @param descriptors the table's directory in /proc
   */
  private record Table(ExecutorService starter, ThreadPool makers, String descriptors) {}

  private final String name;

  /** The ids of the threads of each call in progress, in both directions. */
  private final Map<Integer, Integer> makers = new ConcurrentHashMap<>();

  private final Map<Integer, Integer> callers = new ConcurrentHashMap<>();

  /** Null: callers make their calls themselves. */
  private volatile @Nullable Table table;

  /**
   * @param name of the threads
   */
  public IsolatedCalls(String name) {
    this.name = name;
  }

  /**
   * Called before the first call.
   *
   * @param kept the only descriptor that the table gets, or {@link Descriptors#NONE}
   */
  public void isolate(int kept) {
    ExecutorService starter = Executors.newSingleThreadExecutor(DaemonThreads.named(name));
    String descriptors = CompletableFuture.supplyAsync(() -> leaveTable(kept), starter).join();
    ThreadPool pool =
        new ThreadPool(SystemEnvironment.ofProcess(), name, thread -> startBy(starter, thread));
    pool.keepSpare(SPARE_THREADS);
    table = new Table(starter, pool, descriptors);
  }

  private static void startBy(Executor starter, Thread thread) {
    try {
      CompletableFuture.runAsync(thread::start, starter).join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof OutOfMemoryError atLimit) {
        throw atLimit;
      }
      throw e;
    }
  }

  private static String leaveTable(int kept) {
    Path thread;
    try {
      thread = Path.of("/proc/thread-self").toRealPath();
    } catch (IOException e) {
      thread = Path.of("/proc/self/task/" + LibC.INSTANCE.gettid());
    }
    var _ = make(Syscalls.CLOSE, -1, 0, 0, 0, 0); // fails, and loads all classes that a call needs
    Descriptors.isolateThread(kept);
    return thread + "/fd/";
  }

  /** Returns the result of a system call, or the negated errno. */
  public long call(long number, long a, long b, long c, long d, long e) {
    return run(() -> make(number, a, b, c, d, e));
  }

  /** Runs work that makes several calls by {@link #make}. It can neither load a class nor log. */
  public long run(LongSupplier calls) {
    Table isolated = table;
    if (isolated == null) {
      return calls.getAsLong();
    }
    int caller = LibC.INSTANCE.gettid();
    CompletableFuture<Long> result = new CompletableFuture<>();
    Runnable task =
        () -> {
          int maker = LibC.INSTANCE.gettid();
          callers.put(maker, caller);
          makers.put(caller, maker);
          long returned = calls.getAsLong();
          makers.remove(caller);
          callers.remove(maker);
          result.complete(returned);
        };
    try {
      isolated.makers.execute(task);
    } catch (RejectedExecutionException closed) {
      return -Errno.EBADF.code();
    }
    return result.join();
  }

  /** Makes a call in this thread. */
  public static long make(long number, long a, long b, long c, long d, long e) {
    long result = LibC.INSTANCE.syscall(number, a, b, c, d, e, 0);
    return result < 0 ? -LibC.errno() : result;
  }

  /** The thread that is in the kernel while this one is in {@link #call}. */
  public int makerOf(int caller) {
    return makers.getOrDefault(caller, caller);
  }

  /** The inverse of {@link #makerOf}. Any other thread stands for itself. */
  public int callerOf(int maker) {
    return callers.isEmpty() ? maker : callers.getOrDefault(maker, maker);
  }

  /** A path by which any thread reaches a descriptor of this object. */
  public String pathOf(int descriptor) {
    Table isolated = table;
    return (isolated == null ? "/proc/self/fd/" : isolated.descriptors) + descriptor;
  }

  /** The table ends with the last call in progress. Later calls may fail with EBADF. */
  @Override
  public void close() {
    Table isolated = table;
    if (isolated != null && !isolated.starter.isShutdown()) {
      isolated.makers.close();
      isolated.starter.shutdown();
    }
  }
}
