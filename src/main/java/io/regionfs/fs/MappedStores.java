package io.regionfs.fs;

import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.model.InodeId;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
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
 * Brings the stores into a home's mappings to the hosts that have the file open ({@link
 * BorrowedFiles}). Without passthrough these stores are in the page cache, and the node does not
 * hear of them. So it has the kernel write them back: for each open, and then at intervals.
 *
 * <p>A borrower holds no right here, so nothing is fenced when it falls silent. Thread-safe,
 * without locks.
 */
final class MappedStores implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MappedStores.class);

  /** For so long after a borrower's last call, the file is written back. */
  static final Duration BORROWED = BorrowedFiles.RENEWAL.multipliedBy(3);

  /** An open waits no longer. It outlasts the lease of a silent backup. */
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private static final int THREADS = 16;

  private final Environment environment;
  private final OpenInodes inodes;
  private final TwinEvictor kernel;
  private final Workers workers;

  /** The files whose next write-back is scheduled. */
  private final Set<InodePages> followed = ConcurrentHashMap.newKeySet();

  /** Those of them whose last write-back has brought nothing. One sweep serves them all. */
  private final Queue<InodePages> idle = new ConcurrentLinkedQueue<>();

  private final AtomicBoolean sweeping = new AtomicBoolean();

  /** The write-backs that attaching hosts wait for. */
  private final Map<InodePages, CompletableFuture<Void>> attaching = new ConcurrentHashMap<>();

  MappedStores(Environment environment, OpenInodes inodes, TwinEvictor kernel) {
    this.environment = environment;
    this.inodes = inodes;
    this.kernel = kernel;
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
    var unused =
        writeBackDeferred(pages)
            .thenRun(
                () -> {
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
    workers.executeUnlessClosed(
        () -> {
          pages.writeBack();
          written.complete(true);
        });
    return environment
        .completeAfter(written, PATIENCE, false)
        .thenAccept(
            inTime -> {
              if (!inTime) {
                LOG.warn(
                    "Another host opens inode {} without the last stores into its mappings:"
                        + " writing them back takes more than {} s",
                    pages.inode(),
                    PATIENCE.toSeconds());
              }
            });
  }

  /** Begins to write the file back at intervals, if that is needed now. Does not wait. */
  void follow(InodePages pages) {
    if (isNeeded(pages) && followed.add(pages)) {
      workers.schedule(PagePauses.SHORTEST, () -> writeBack(pages));
    }
  }

  private boolean isNeeded(InodePages pages) {
    return pages.mayBeDirty() && pages.isBorrowedAt(environment.nanos());
  }

  private void writeBack(InodePages pages) {
    if (!isNeeded(pages)) {
      followed.remove(pages);
      follow(pages); // it may just have become needed again
      return;
    }
    long start = environment.nanos();
    try {
      pages.writeBack();
    } finally {
      if (pages.takeWrittenBack()) {
        Duration pause = PagePauses.after(environment.nanos() - start, followed.size());
        workers.schedule(pause, () -> writeBack(pages));
      } else {
        idle.add(pages);
        sweepLater();
      }
    }
  }

  private void sweepLater() {
    if (!idle.isEmpty() && sweeping.compareAndSet(false, true)) {
      workers.schedule(PagePauses.after(0, followed.size()), this::sweep);
    }
  }

  private void sweep() {
    try {
      List<InodePages> files = Stream.generate(idle::poll).takeWhile(Objects::nonNull).toList();
      Set<InodeId> begun = kernel.startWriteBacks(files.stream().map(InodePages::inode).toList());
      for (InodePages pages : files) {
        if (begun.contains(pages.inode()) && isNeeded(pages) && !pages.takeWrittenBack()) {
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

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
