package io.regionfs.daemon.admin;

import io.regionfs.base.posix.processes.Processes;
import java.io.PrintWriter;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** A line on a terminal that says how far long work is. Elsewhere it prints nothing. */
public final class ProgressLine implements AutoCloseable {
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final String CLEAR = "\r\033[K";

  private final PrintWriter err;
  private final boolean shows = Processes.isErrorTerminal();
  private long shownAt = System.nanoTime();

  public ProgressLine(PrintWriter err) {
    this.err = err;
  }

  public void show(Supplier<String> text) {
    if (shows && System.nanoTime() - shownAt > PAUSE_NANOS) {
      shownAt = System.nanoTime();
      err.print(CLEAR + text.get());
      err.flush();
    }
  }

  /** Prints a line that stays, also where there is no terminal. */
  public void note(String text) {
    err.println((shows ? CLEAR : "") + text);
    err.flush();
  }

  @Override
  public void close() {
    if (shows) {
      err.print(CLEAR);
      err.flush();
    }
  }
}
