package io.regionfs.fs;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the stores into this host's mappings to other hosts. Without passthrough these stores are
 * in the page cache, and the node does not hear of them. So it has the kernel write them back:
 *
 * <ul>
 *   <li>A home does so for the hosts that have the file open ({@link BorrowedFiles}): for each
 *       open, and then at intervals.
 *   <li>A borrower does so at intervals while it follows other hosts' changes ({@link
 *       ChangePoller}), except under a lock ({@link UnlockedWriteBacks}).
 * </ul>
 *
 * <p>A borrower holds no right here, so nothing is fenced when it falls silent. Thread-safe,
 * without locks.
 */
final class MappedStores implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MappedStores.class);

  /** For so long after a borrower's last call, or the last poll, the file is written back. */
  static final Duration BORROWED = BorrowedFiles.RENEWAL.multipliedBy(3);

  /** An open waits no longer. It outlasts the lease of a silent backup. */
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private static final int THREADS = 16;

  private final Environment environment;
  private final OpenInodes inodes;
  private final TwinEvictor kernel;
  private final UnlockedWriteBacks unlocked;
  private final Workers workers;

  /** The files whose next write-back is scheduled. */
  private final Set<InodePages> followed = ConcurrentHashMap.newKeySet();

  /** Those of them whose last turn has written nothing back. One sweep serves them all. */
  private final Queue<InodePages> idle = new ConcurrentLinkedQueue<>();

  private final AtomicBoolean sweeping = new AtomicBoolean();

  /** The write-backs that attaching hosts wait for. */
  private final Map<InodePages, CompletableFuture<Void>> attaching = new ConcurrentHashMap<>();

  MappedStores(Environment environment, OpenInodes inodes, TwinEvictor kernel, HeldLocks locks) {
    this.environment = environment;
    this.inodes = inodes;
    this.kernel = kernel;
    this.unlocked = new UnlockedWriteBacks(environment, locks);
    this.workers = new Workers(environment, "mapped-stores", THREADS);
  }

  /** See {@link RegionFileSystem#onBorrowed}. */
  CompletableFuture<Void> onBorrowed(List<InodeId> files, boolean opening) {
    if (files.isEmpty() && opening) {
      return writeBackAll();
    }
    List<CompletableFuture<?>> awaited = new ArrayList<>();
    for (InodeId file : files) {
      InodePages pages = inodes.pages(file);
      if (pages != null) {
        pages.borrowUntil(environment.nanos() + BORROWED.toNanos());
        follow(pages);
        if (opening && pages.mayBeDirty()) {
          awaited.add(writeBackForOpen(pages));
        }
      }
    }
    return CompletableFuture.allOf(awaited.toArray(CompletableFuture<?>[]::new));
  }

  /** Completes when each earlier store of this host is in its file, or has marked it. */
  CompletableFuture<Void> writeBackAll() {
    CompletableFuture<?>[] written =
        inodes.dirtyPages().stream()
            .map(pages -> CompletableFuture.runAsync(pages::writeBack, workers))
            .toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(written)
        .thenRunAsync(inodes.lostStores()::commitPending, workers);
  }

  /** No lock defers its write-back after the first call, so further calls share that call's. */
  CompletableFuture<Void> onAttaching(InodePages pages) {
    pages.onVisited();
    CompletableFuture<Void> written = new CompletableFuture<>();
    CompletableFuture<Void> begun = attaching.putIfAbsent(pages, written);
    if (begun != null) {
      return begun;
    }
    var _ =
        writeBackDeferred(pages)
            .thenRun(() -> {
              pages.endDeferral();
              attaching.remove(pages, written);
              written.complete(null);
            });
    return written;
  }

  /** Makes the write-back that locks have deferred, if there is one. Does not wait. */
  CompletableFuture<Void> writeBackDeferred(InodePages pages) {
    return pages.hasDeferredWriteBack() && pages.mayBeDirty()
        ? writeBackForOpen(pages)
        : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> writeBackForOpen(InodePages pages) {
    CompletableFuture<Boolean> written = new CompletableFuture<>();
    workers.executeUnlessClosed(() -> {
      pages.writeBack();
      written.complete(true);
    });
    return environment
        .completeAfter(written, PATIENCE, false)
        .thenAccept(inTime -> {
          if (!inTime) {
            LOG.warn(
                "Another host opens inode {} without the last writes through its mappings:"
                    + " writing them back takes more than {} s",
                pages.inode(),
                PATIENCE.toSeconds());
          }
        });
  }

  /** The home has answered a poll for other hosts' changes. Does not wait. */
  void onPolled(InodePages pages) {
    pages.shareUntil(environment.nanos() + BORROWED.toNanos());
    follow(pages);
  }

  /** See {@link UnlockedWriteBacks#awaitEnd}. */
  void awaitTimedWriteBack(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    if (pages != null) {
      unlocked.awaitEnd(pages);
    }
  }

  /** Begins to write the file back at intervals, if that is needed now. Does not wait. */
  void follow(InodePages pages) {
    if (isNeeded(pages) && followed.add(pages)) {
      workers.schedule(PagePauses.SHORTEST, () -> writeBack(pages));
    }
  }

  private boolean isNeeded(InodePages pages) {
    return pages.mayBeDirty() && (isBorrowed(pages) || pages.isSharedAt(environment.nanos()));
  }

  private boolean isBorrowed(InodePages pages) {
    return pages.isBorrowedAt(environment.nanos());
  }

  /** If the result is true, {@link UnlockedWriteBacks#end} has to follow. */
  private boolean tryBegin(InodePages pages) {
    return isBorrowed(pages) || unlocked.tryBegin(pages);
  }

  private void unfollow(InodePages pages) {
    followed.remove(pages);
    follow(pages); // it may just have become needed again
  }

  private void writeBack(InodePages pages) {
    if (!isNeeded(pages)) {
      unfollow(pages);
      return;
    }
    if (!tryBegin(pages)) {
      leaveToSweep(pages);
      return;
    }
    var _ = pages.takeWrittenBack(); // what a lock or msync(2) has sent needs no next turn
    long start = environment.nanos();
    try {
      pages.writeBack();
    } finally {
      unlocked.end(pages);
      if (pages.takeWrittenBack()) {
        workers.schedule(pauseAfter(environment.nanos() - start, pages), () -> writeBack(pages));
      } else {
        leaveToSweep(pages);
      }
    }
  }

  /** A borrower's pages cross the network, and its program may be changing them again. */
  private Duration pauseAfter(long workNanos, InodePages pages) {
    return isBorrowed(pages)
        ? PagePauses.after(workNanos, followed.size())
        : PagePauses.afterTransfer(workNanos, followed.size());
  }

  private void leaveToSweep(InodePages pages) {
    idle.add(pages);
    sweepLater();
  }

  private void sweepLater() {
    if (!idle.isEmpty() && sweeping.compareAndSet(false, true)) {
      workers.schedule(PagePauses.after(0, followed.size()), this::sweep);
    }
  }

  private void sweep() {
    try {
      List<InodePages> files = Stream.generate(idle::poll).takeWhile(Objects::nonNull).toList();
      List<InodePages> due = new ArrayList<>(files.size());
      for (InodePages pages : files) {
        if (!isNeeded(pages)) {
          unfollow(pages);
        } else if (tryBegin(pages)) {
          due.add(pages);
        } else {
          idle.add(pages);
        }
      }
      Set<InodeId> begun = startWriteBacks(due);
      for (InodePages pages : due) {
        if (begun.contains(pages.inode()) && !pages.takeWrittenBack()) {
          idle.add(pages);
        } else {
          workers.executeUnlessClosed(() -> writeBack(pages));
        }
      }
    } finally {
      sweeping.set(false);
      sweepLater();
    }
  }

  private Set<InodeId> startWriteBacks(List<InodePages> files) {
    try {
      return files.isEmpty()
          ? Set.of()
          : kernel.startWriteBacks(files.stream().map(InodePages::inode).toList());
    } finally {
      files.forEach(unlocked::end);
    }
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
