package io.regionfs.threads;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Makes daemon threads: they end with the process and do not keep it alive. */
public final class DaemonThreads {
  private DaemonThreads() {}

  /** A thread that has not been started. */
  public static Thread create(Runnable task, String name) {
    Thread thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  /**
   * The same with a stack of its own size.
   *
   * @param stackBytes enough for what the task calls
   */
  public static Thread create(Runnable task, String name, long stackBytes) {
    Thread thread = new Thread(null, task, name, stackBytes);
    thread.setDaemon(true);
    return thread;
  }

  public static Thread start(Runnable task, String name) {
    Thread thread = create(task, name);
    thread.start();
    return thread;
  }

  /** For an executor with one thread at a time: all have this name. */
  public static ThreadFactory named(String name) {
    return task -> create(task, name);
  }

  /** For an executor with many threads: they are called name-1, name-2 and so on. */
  public static ThreadFactory numbered(String name) {
    AtomicInteger made = new AtomicInteger();
    return task -> create(task, name + "-" + made.incrementAndGet());
  }

  /**
   * At most so many {@link #numbered} threads, which end when they are idle. Further tasks wait.
   */
  public static ThreadPoolExecutor pool(int threads, String name) {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            threads, threads, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), numbered(name));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }
}
