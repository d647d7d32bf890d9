package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Read;
import io.regionfs.metadata.Relatime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads of closed files that move an access time, until the metadata service has committed them.
 * They are reported in the background, many in one command, which costs nobody a lease. Meanwhile,
 * stat(2) on this host takes the access time from here. Safe for use by many threads.
 */
final class UnreportedReads {
  private static final Logger LOG = LoggerFactory.getLogger(UnreportedReads.class);
  private static final int MOST_AT_ONCE = 2000;

  /** If the service is away for so long, further reads do not move access times. */
  private static final int MOST = 200_000;

  private final Environment environment;
  private final Metadata metadata;
  private final Consumer<Runnable> later;

  /** The first read of each file, and the last one, which counts if the file changed in between. */
  private final Map<InodeId, List<Read>> reads = new ConcurrentHashMap<>();

  private final AtomicBoolean scheduled = new AtomicBoolean();

  /** Completes when the latest report has ended. Set before that report takes its reads. */
  private volatile CompletableFuture<Void> reported = CompletableFuture.completedFuture(null);

  /**
   * @param later runs a task in another thread after a moment, in which further reads gather
   */
  UnreportedReads(Environment environment, Metadata metadata, Consumer<Runnable> later) {
    this.environment = environment;
    this.metadata = metadata;
    this.later = later;
  }

  /**
   * Notes a read, unless the cached attributes show that it does not move the access time.
   *
   * @param before the committed access time before the read, for a file without a lease
   */
  void add(InodeId file, Instant time, @Nullable Instant before) {
    Attributes known = metadata.leasedAttributes(file);
    boolean moves = known == null || known.atHome() || Relatime.moves(time, shown(known));
    if (moves && reads.size() < MOST) {
      Read read = new Read(file, time, known == null ? before : known.atime());
      reads.merge(
          file,
          List.of(read),
          (earlier, only) -> List.of(earlier.get(0), new Read(file, time, null)));
      schedule();
    }
  }

  /** The attributes that stat(2) shows. */
  Attributes shown(Attributes committed) {
    Attributes shown = committed;
    for (Read read : reads.getOrDefault(committed.inode(), List.of())) {
      if ((read.atimeBefore() == null || read.atimeBefore().equals(shown.atime()))
          && Relatime.moves(read.time(), shown)) {
        shown = shown.withAtime(read.time());
      }
    }
    return shown;
  }

  /** A program is about to set the access time. Waits if the file is being reported. */
  void cancel(InodeId file) {
    try {
      if (reads.remove(file) != null) {
        environment.await(reported);
      }
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while access times were reported", e);
    }
  }

  private void schedule() {
    if (scheduled.compareAndSet(false, true)) {
      later.accept(() -> {
        try {
          report();
        } finally {
          scheduled.set(false);
          if (!reads.isEmpty()) {
            schedule();
          }
        }
      });
    }
  }

  /** Reports what has gathered. Never fails: reads stay here while the service does not answer. */
  void report() {
    try {
      for (int left = reads.size(); left > 0; left -= MOST_AT_ONCE) {
        reportSome();
      }
    } catch (FsException e) {
      LOG.debug("Access times are reported later: {}", e.getMessage());
    }
  }

  private void reportSome() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    reported = ended;
    try {
      List<List<Read>> some = reads.values().stream().limit(MOST_AT_ONCE).toList();
      try {
        metadata.reportReads(some.stream().flatMap(List::stream).toList());
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
          throw e;
        }
        LOG.debug("{} access times stay as they were: {}", some.size(), e.getMessage());
      }
      some.forEach(ofFile -> reads.remove(ofFile.get(0).inode(), ofFile));
    } finally {
      ended.complete(null);
    }
  }
}
