package io.regionfs.base.threads;

import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs events one at a time, in the order of their arrival. State that only its events touch needs
 * no lock. An event must not wait.
 *
 * <p>The loop has no thread of its own, so an event wakes none. The thread that brings an event
 * runs it if the loop is idle. Otherwise it leaves the event to the thread that is running one.
 */
public final class EventLoop implements Executor {
  private static final Logger LOG = LoggerFactory.getLogger(EventLoop.class);

  /** A thread has other work, too. After so many events it leaves the rest to a worker. */
  private static final int MOST_IN_A_ROW = 64;

  private final Environment environment;
  private final Queue<Runnable> events = new ConcurrentLinkedQueue<>();
  private final ReentrantLock running = new ReentrantLock();

  /** Of the running event. */
  private List<Runnable> outputs = List.of();

  public EventLoop(Environment environment) {
    this.environment = environment;
  }

  /** Never waits for another thread. An event that an event adds runs after that one. */
  @Override
  public void execute(Runnable event) {
    events.add(event);
    if (!running.isHeldByCurrentThread()) {
      runWaiting(MOST_IN_A_ROW);
    }
  }

  /**
   * Runs an event in the calling thread, after those that have arrived before. Within an event, it
   * becomes a part of that. The caller must hold no lock that an event takes.
   */
  public <T> T call(Supplier<T> event) {
    if (running.isHeldByCurrentThread()) {
      return event.get();
    }
    running.lock();
    try {
      for (int earlier = events.size(); earlier > 0; earlier--) {
        runNext();
      }
      return event.get();
    } finally {
      leave();
      runWaiting(MOST_IN_A_ROW);
    }
  }

  /** As {@link #call}. */
  public void run(Runnable event) {
    boolean _ =
        call(() -> {
          event.run();
          return true;
        });
  }

  /**
   * For an event: has its thread do something afterwards that needs no state of the loop, such as
   * sending a reply. The next event can run meanwhile.
   */
  public void afterEvent(Runnable output) {
    if (outputs.isEmpty()) {
      outputs = new ArrayList<>(2);
    }
    outputs.add(output);
  }

  /** A thread that waits in {@link #call} comes first, and then runs what is left. */
  private void runWaiting(long most) {
    for (long done = 0; !events.isEmpty() && !running.hasQueuedThreads(); done++) {
      if (done == most) {
        runLogged(() -> environment.execute(() -> runWaiting(Long.MAX_VALUE)));
        return;
      }
      if (!running.tryLock()) {
        return; // its owner looks for events when it has left
      }
      try {
        runNext();
      } finally {
        leave();
      }
    }
  }

  private void runNext() {
    Runnable event = events.poll();
    if (event != null) {
      runLogged(event);
    }
  }

  private void leave() {
    List<Runnable> due = outputs;
    outputs = List.of();
    running.unlock();
    due.forEach(EventLoop::runLogged);
  }

  /** The thread may be running the event for another one, which cannot be told. */
  private static void runLogged(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
      LOG.error("An event has failed", e);
    }
  }
}
