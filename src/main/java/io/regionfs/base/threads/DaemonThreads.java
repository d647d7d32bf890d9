package io.regionfs.base.threads;

import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Makes daemon threads: they end with the process and do not keep it alive.
 *
 * <p>At the limit of processes no thread can start (see {@link ThreadPool}). So whatever serves
 * requests uses {@link #execute}, {@link #pool}, {@link #timer} or {@link #tryRun}, and not the
 * JDK's executors, which start their threads late.
 */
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

  /**
   * Starts a thread that can be joined. At the limit it uses up a spare one.
   *
   * @throws OutOfMemoryError if there is none
   */
  public static Thread start(Runnable task, String name) {
    Thread thread = create(task, name);
    if (tryStart(thread)) {
      return thread;
    }
    Thread spare = SystemEnvironment.threads().lend(withName(task, name), true);
    if (spare != null) {
      return spare;
    }
    thread = create(task, name);
    thread.start();
    return thread;
  }

  /** Returns false at the limit. */
  public static boolean tryStart(Thread thread) {
    return SystemEnvironment.threads().tryStart(thread);
  }

  /**
   * Runs a task that may last for hours. Returns false if no thread can start, and too few spare
   * ones are left.
   */
  public static boolean tryRun(Runnable task, String name) {
    return SystemEnvironment.threads().tryExecuteLasting(withName(task, name));
  }

  /** Whether a thread that ends now may be impossible to replace. */
  public static boolean areScarce() {
    return SystemEnvironment.threads().lacksSpare();
  }

  /** Runs a task in another thread. At the limit it may begin late. */
  public static void execute(Runnable task, String name) {
    SystemEnvironment.threads().execute(withName(task, name));
  }

  private static Runnable withName(Runnable task, String name) {
    return () -> {
      Thread self = Thread.currentThread();
      String before = self.getName();
      self.setName(name);
      try {
        task.run();
      } finally {
        self.setName(before);
      }
    };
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

  /** Runs at most so many tasks at a time, as {@link #execute} does. Further tasks wait. */
  public static ExecutorService pool(int threads, String name) {
    return new WorkersService(name, threads);
  }

  /** Runs any number of tasks at a time. */
  public static ExecutorService pool(String name) {
    return pool(Integer.MAX_VALUE, name);
  }

  /** One thread, which runs from now until the shutdown. */
  public static ScheduledThreadPoolExecutor timer(String name) {
    ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, named(name));
    timer.setRemoveOnCancelPolicy(true);
    timer.prestartCoreThread();
    return timer;
  }
}
