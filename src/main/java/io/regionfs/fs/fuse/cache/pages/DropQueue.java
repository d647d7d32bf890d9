package io.regionfs.fs.fuse.cache.pages;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drops pages for the threads that must not do it themselves. A drop waits for the READs and WRITEs
 * of its pages, so it cannot run in their handlers.
 *
 * <p>Drops that nobody waits for are queued. Those of one open file are joined and take one thread,
 * so a file with many delays no other. A drop that somebody waits for is never queued, because the
 * queued ones may be waiting for that very request. Thread-safe.
 */
public final class DropQueue implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DropQueue.class);
  private static final String NAME = "fuse-drops";
  private static final int THREADS = 8;
  private static final long MOMENT_NANOS = Duration.ofMillis(250).toNanos();

  private final Environment environment;
  private final Workers queued;

  /** A file is here while it has a task. */
  @GuardedBy("this")
  private final Map<OpenFile, ExtentSet> due = new HashMap<>();

  /** The last drop that took more than a moment. While it lasts, no other one is awaited. */
  private volatile Future<?> late = CompletableFuture.completedFuture(null);

  DropQueue(Environment environment) {
    this.environment = environment;
    this.queued = new Workers(environment, NAME, THREADS);
  }

  /** Does not wait. */
  public void add(OpenFile file, long offset, long length) {
    boolean first;
    synchronized (this) {
      first = !due.containsKey(file);
      due.computeIfAbsent(file, absent -> new ExtentSet()).add(offset, offset + length);
    }
    if (first) {
      enqueue(file);
    }
  }

  /** As {@link #add}, after this time. */
  public void addAfter(Duration delay, OpenFile file, long offset, long length) {
    var _ = environment.schedule(delay, () -> add(file, offset, length));
  }

  private void enqueue(OpenFile file) {
    try {
      queued.executeUnlessClosed(() -> dropDue(file));
    } catch (OutOfMemoryError e) { // no thread can start now; the file's next drop tries again
      synchronized (this) {
        due.remove(file);
      }
      throw e;
    }
  }

  private void dropDue(OpenFile file) {
    try {
      for (Range range : take(file)) {
        try {
          file.dropPages(range.from(), range.length());
        } catch (RuntimeException e) {
          LOG.error("Pages were not dropped", e);
        }
      }
    } finally {
      if (!tryEnd(file)) {
        enqueue(file); // behind the other files
      }
    }
  }

  private synchronized List<Range> take(OpenFile file) {
    return Range.listOf(requireNonNull(due.put(file, new ExtentSet())));
  }

  private synchronized boolean tryEnd(OpenFile file) {
    return due.computeIfPresent(file, (same, ranges) -> ranges.count() == 0 ? null : ranges)
        == null;
  }

  /** Begins a drop or a notice at once, in another thread. */
  void start(Runnable call) {
    DaemonThreads.execute(call, NAME);
  }

  /**
   * Begins a drop at once, and waits for it for a moment. The kernel may be waiting for a home, or
   * for the caller's answer, before it can drop the last page.
   */
  public void runBriefly(Runnable drop) {
    var dropped = CompletableFuture.runAsync(drop, this::start);
    if (late.isDone() && !environment.awaitUninterruptibly(dropped, MOMENT_NANOS)) {
      late = dropped;
    }
  }

  /** Gives up the queued drops. The others go on, because they release descriptors. */
  @Override
  public void close() {
    queued.close();
  }
}
