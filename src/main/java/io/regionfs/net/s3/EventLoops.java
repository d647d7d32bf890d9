package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.channel.IoEventLoop;
import io.netty.channel.nio.NioEventLoopGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.regionfs.base.threads.DaemonThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The threads that serve connections. They start as connections are made. At the limit of
 * processes, the running ones take the new connections too. Safe for use by many threads.
 */
@SuppressWarnings("deprecation") // the SDK refuses groups of other classes
final class EventLoops extends NioEventLoopGroup {
  private static final int MOST_THREADS = 32;
  private static final String NAME = "bucket-network";

  /** For all clients, so that a new one needs no new thread. It is never shut down. */
  static final EventLoops OF_PROCESS =
      new EventLoops(Math.min(MOST_THREADS, Runtime.getRuntime().availableProcessors()), starter());

  private final List<IoEventLoop> loops = new ArrayList<>();

  @GuardedBy("this")
  private int running;

  @GuardedBy("this")
  private int turn;

  /**
   * @param starter runs a task in a thread of its own, or rejects it
   */
  EventLoops(int most, Executor starter) {
    super(most, starter);
    for (EventExecutor loop : this) {
      loops.add((IoEventLoop) loop);
    }
  }

  /** Only the first loop may use up a spare thread. */
  private static Executor starter() {
    ThreadFactory threads = new DefaultThreadFactory(NAME, true);
    AtomicBoolean hasOne = new AtomicBoolean();
    return loop -> {
      if (!DaemonThreads.tryStart(threads.newThread(loop))
          && (hasOne.get() || !DaemonThreads.tryRun(loop, NAME))) {
        throw new RejectedExecutionException("no thread can start: raise 'ulimit -u'");
      }
      hasOne.set(true);
    };
  }

  @Override
  public synchronized IoEventLoop next() {
    try {
      if (running < loops.size()) {
        loops.get(running).execute(() -> {});
        running++;
      }
    } catch (RejectedExecutionException atLimit) {
      if (running == 0) {
        throw atLimit;
      }
    }
    return loops.get(Math.floorMod(turn++, running));
  }
}
