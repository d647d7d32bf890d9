package io.regionfs.cli.output;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.state.LongWork;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Tells the user what a node does that takes long to start or to end. */
public final class WorkDisplay {
  private static final long FIRST_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long NEXT_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long POLL_MILLIS = 200;

  private final Path stateDirectory;
  private final Consumer<String> lines;
  private boolean busy;
  private String text = "";

  /** The text at the last call of {@link #hasAdvanced}. */
  private String seen = "";

  private long next;

  /**
   * @param lines gets a line now and then, while the node is busy
   */
  public WorkDisplay(Path stateDirectory, Consumer<String> lines) {
    this.stateDirectory = stateDirectory;
    this.lines = lines;
  }

  /** Whether the node says that it is busy. */
  public synchronized boolean isBusy() {
    LongWork work = LongWork.in(stateDirectory);
    boolean before = busy;
    busy = work.isGoingOn();
    text = work.text();
    if (!before) {
      next = System.nanoTime() + FIRST_NANOS;
    }
    if (busy && System.nanoTime() - next >= 0) {
      next = System.nanoTime() + NEXT_NANOS;
      lines.accept("the daemon " + work.text());
    }
    return busy;
  }

  /** Whether the node says something else than at the last call. */
  public synchronized boolean hasAdvanced() {
    boolean advanced = isBusy() && !text.equals(seen);
    seen = text;
    return advanced;
  }

  /** Looks after the node in a thread of its own, until that is interrupted. */
  public Thread watch() {
    return DaemonThreads.start(this::run, "work-display");
  }

  private void run() {
    try {
      while (true) {
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        var _ = isBusy();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // it ends
    }
  }
}
