package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.FileSystem;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks after files that are open for reading while this node has no lease on them. Threads of this
 * class ask for the lease again. Until then they keep the kernel's size close to the home's and
 * drop pages that reads have left. This is for sendfile(2), splice(2), copy_file_range(2) and
 * asynchronous reads: the kernel answers these from what it has, without a GETATTR.
 */
final class UnleasedFiles implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(UnleasedFiles.class);

  private static final Duration TICK = Duration.ofMillis(50);

  /** The pause between two looks at a file. It doubles while nothing happens to the file. */
  private static final Backoff BACKOFF = Backoff.ofMillis(100, 1000);

  /** How often the lease is asked for. */
  private static final long ASKING_NANOS = Duration.ofMillis(250).toNanos();

  /** So many looks may wait for hosts that are away. Further files have to wait. */
  private static final int MOST_LOOKS = 8;

  private final FileSystem fileSystem;
  private final Predicate<KernelFileUpdater> isOnlyMapped;
  private final Map<KernelFileUpdater, Watch> watches = new ConcurrentHashMap<>();
  private final AtomicBoolean ticking = new AtomicBoolean();
  private final Workers threads =
      new Workers(SystemEnvironment.ofProcess(), "fuse-pages", MOST_LOOKS);

  private static final class Watch {
    /** The kernel may have a size or pages from a time without a lease. */
    volatile boolean unsettled;

    volatile boolean looking;
    final AtomicInteger looks = new AtomicInteger();
    volatile long due = System.nanoTime();
    volatile long askedAt = due;

    void stir() {
      unsettled = true;
      looks.set(0);
      due = System.nanoTime();
    }
  }

  UnleasedFiles(FileSystem fileSystem, Predicate<KernelFileUpdater> isOnlyMapped) {
    this.isOnlyMapped = isOnlyMapped;
    this.fileSystem = fileSystem;
  }

  /** The file has got a reader, or lost one. */
  void update(KernelFileUpdater file) {
    watches.compute(
        file,
        (key, known) -> !file.state.hasReaders() ? null : known == null ? new Watch() : known);
    tickLater();
  }

  /** A read is about to leave pages that are not current. */
  void willRead(KernelFileUpdater file) {
    Watch watch = watches.get(file);
    if (watch != null) {
      file.state.onStrayPages();
      watch.stir();
    }
  }

  /** The lease on the file has ended. */
  void revoked(KernelFileUpdater file) {
    Watch watch = watches.get(file);
    if (watch != null) {
      watch.stir();
    }
  }

  /** Drops the pages of a file before another host changes it. May wait for its home. */
  void drop(KernelFileUpdater file) {
    Watch watch = watches.get(file);
    try {
      if (watch != null) {
        // A large mapping would fetch all its pages again, however little the other host writes.
        if (!fileSystem.keptPages().areFollowed(file.inode) || !isOnlyMapped.test(file)) {
          file.state.onStrayPages();
        }
        follow(file, watch);
      }
    } catch (FsException e) {
      LOG.debug("The pages of inode {} stay: {}", file.inode, e.getMessage());
    }
  }

  private void tickLater() {
    if (!watches.isEmpty() && !ticking.get() && ticking.compareAndSet(false, true)) {
      threads.schedule(TICK, this::tick);
    }
  }

  private void tick() {
    long now = System.nanoTime();
    watches.forEach((file, watch) -> {
      if (now - watch.due >= 0 && !watch.looking) {
        lookIfNeeded(file, watch, now);
      }
    });
    ticking.set(false);
    tickLater();
  }

  private void lookIfNeeded(KernelFileUpdater file, Watch watch, long now) {
    long leased = fileSystem.leasedNanos(file.inode);
    if (leased > 0 && !watch.unsettled) {
      watch.due = now + leased;
      if (watch.unsettled) {
        watch.due = now; // revoked meanwhile
      }
    } else {
      watch.looking = true;
      threads.executeUnlessClosed(() -> look(file, watch));
    }
  }

  private void look(KernelFileUpdater file, Watch watch) {
    try {
      watch.due = System.nanoTime() + BACKOFF.pause(watch.looks.incrementAndGet()).toNanos();
      watch.unsettled = false;
      boolean leased = fileSystem.leasedNanos(file.inode) > 0;
      if (!leased) {
        watch.unsettled = true;
        if (file.state.revoke()) { // it has expired
          file.state.onStrayPages();
        }
      }
      try {
        if (!file.isTrusted()) {
          follow(file, watch);
        }
      } finally {
        if (!leased && System.nanoTime() - watch.askedAt > ASKING_NANOS) {
          watch.askedAt = System.nanoTime();
          var _ = fileSystem.attributes(file.inode);
        }
      }
    } catch (FsException e) {
      watch.unsettled = true;
      LOG.debug("Inode {} cannot be looked at: {}", file.inode, e.getMessage());
    } finally {
      watch.looking = false;
    }
  }

  /** Pages stay if the home does not answer, because they could not be read again. */
  private void follow(KernelFileUpdater file, Watch watch) {
    long known = file.state.most();
    if (!file.tryCorrect(0) || file.state.most() != known) {
      watch.stir();
    }
    file.dropStrayPages();
  }

  @Override
  public void close() {
    threads.close();
  }
}
