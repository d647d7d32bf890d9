package io.regionfs.meta.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.Metadata.DirectoryPage;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists the directories that a program will probably open next, while it walks through a tree. A
 * program walks if it opens one subdirectory of a recent listing after the other. The listings go
 * to the node's cache, under leases like any other. Thread-safe.
 */
final class ListingsAhead {
  private static final Logger LOG = LoggerFactory.getLogger(ListingsAhead.class);

  /** {@code ls a; ls a/b} is no walk yet. */
  private static final int LEAST_STEPS = 2;

  /** At most so many listings are in vain when a walk ends early. */
  static final int MOST_UNUSED = 16;

  private static final int MOST_WAITING = 256;
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private record Fetch(InodeId directory, CompletableFuture<Void> done) {}

  private final Predicate<InodeId> isWorthFetching;
  private final Consumer<InodeId> fetch;
  private final Environment environment;

  /** Subdirectories that nobody has listed yet, the deepest first. */
  @GuardedBy("this")
  private final Deque<InodeId> waiting = new ArrayDeque<>();

  /** Directories that were listed ahead, and that no program has opened yet. */
  @GuardedBy("this")
  private final Set<InodeId> unused = new HashSet<>();

  @GuardedBy("this")
  private @Nullable Fetch fetching;

  @GuardedBy("this")
  private int steps;

  @GuardedBy("this")
  private long lastListing;

  @GuardedBy("this")
  private boolean running;

  /**
   * @param isWorthFetching whether a directory's listing is not cached but could be; must not wait
   * @param fetch brings the first page of a directory into the cache
   */
  ListingsAhead(
      Environment environment, Predicate<InodeId> isWorthFetching, Consumer<InodeId> fetch) {
    this.environment = environment;
    this.isWorthFetching = isWorthFetching;
    this.fetch = fetch;
  }

  /** A program opens the directory. Waits if its listing is on the way. */
  void opening(InodeId directory) {
    Fetch underWay = onOpened(directory);
    try {
      if (underWay != null && underWay.directory.equals(directory)) {
        environment.await(underWay.done); // as long as a query takes, which has a deadline
      }
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while a directory was being listed", e);
    }
  }

  private synchronized @Nullable Fetch onOpened(InodeId directory) {
    if (environment.nanos() - lastListing > PAUSE.toNanos()) {
      waiting.clear();
      unused.clear();
      steps = 0;
    }
    if (unused.remove(directory) || waiting.remove(directory)) {
      steps = Math.min(LEAST_STEPS, steps + 1);
    }
    return fetching;
  }

  /** A program has got this page. */
  void listed(DirectoryPage page) {
    List<InodeId> below =
        page.entries().stream()
            .filter(entry -> entry.type() == FileType.DIRECTORY)
            .map(Metadata.Entry::inode)
            .filter(isWorthFetching)
            .limit(MOST_WAITING)
            .toList();
    synchronized (this) {
      lastListing = environment.nanos();
      for (int i = below.size() - 1; i >= 0; i--) {
        waiting.addFirst(below.get(i));
      }
      while (waiting.size() > MOST_WAITING) {
        waiting.removeLast();
      }
      if (running || !hasWork()) {
        return;
      }
      running = true;
    }
    environment.execute(this::run);
  }

  @GuardedBy("this")
  private boolean hasWork() {
    return steps == LEAST_STEPS && !waiting.isEmpty() && unused.size() < MOST_UNUSED;
  }

  private void run() {
    for (InodeId next = next(); next != null; next = next()) {
      try {
        if (isWorthFetching.test(next)) {
          fetch.accept(next);
        }
      } catch (RuntimeException e) {
        LOG.debug("Directory {} was not listed ahead: {}", next, e.getMessage());
      }
    }
  }

  /** Null if there is no work. */
  private synchronized @Nullable InodeId next() {
    if (fetching != null) {
      fetching.done.complete(null);
      fetching = null;
    }
    running = hasWork();
    if (!running) {
      return null;
    }
    InodeId directory = waiting.removeFirst();
    fetching = new Fetch(directory, new CompletableFuture<>());
    unused.add(directory);
    return directory;
  }
}
