package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.SharedMappings;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the open files that need {@link OpenFile#noteMapped}. FUSE reports neither mmap(2) nor a
 * store, so this class looks at the mappings of processes: before the kernel gets pages, and at
 * intervals, for a mapping that finds all its pages in the cache. Thread-safe.
 */
final class WritableMappings implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(WritableMappings.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  /** Page faults wait no longer for the metadata service. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** After a look, the pause is at least this many times as long as the look. */
  private static final int PAUSE_FACTOR = 20;

  private static final int THREADS = 4;

  /** By handle: the files that are open to read and write, and whose mapping is not noted. */
  private final Map<Long, Candidate> candidates = new ConcurrentHashMap<>();

  private final Workers threads =
      new Workers(SystemEnvironment.ofProcess(), "fuse-mappings", THREADS);
  private final AtomicBoolean sweeping = new AtomicBoolean();
  private volatile long device;

  private final class Candidate {
    final long handle;

    /** The file's st_ino. */
    final long number;

    final OpenFile file;
    final int opener;
    volatile long nextLook = System.nanoTime();
    volatile long pauseNanos;
    volatile boolean isMapped;

    /** Of the opener, which may end before it. Only for sweeps; 0 before the first one. */
    int process;

    private @Nullable CompletableFuture<Void> noted;

    Candidate(long handle, long number, OpenFile file, int opener) {
      this.handle = handle;
      this.number = number;
      this.file = file;
      this.opener = opener;
    }

    /** The result completes when the service knows, or the patience has ended. */
    synchronized CompletableFuture<Void> note() {
      isMapped = true;
      if (noted == null) {
        noted =
            CompletableFuture.runAsync(this::tell, threads)
                .completeOnTimeout(null, PATIENCE.toNanos(), TimeUnit.NANOSECONDS);
      }
      return noted;
    }

    private void tell() {
      try {
        file.noteMapped();
        candidates.remove(handle);
      } catch (RuntimeException e) {
        LOG.debug("The mapping of inode {} is not noted yet: {}", number, e.getMessage());
        threads.schedule(INTERVAL, this::retry);
      }
    }

    private void retry() {
      if (candidates.containsKey(handle)) {
        tell();
      }
    }
  }

  /** The device number of the mount. */
  void mountedAs(long number) {
    device = number;
  }

  /** For a file that is open to read and write, and not passed through. */
  void opened(long handle, long number, OpenFile file, int thread) {
    candidates.put(handle, new Candidate(handle, number, file, thread));
    sweepAfter(INTERVAL.toNanos());
  }

  void released(long handle) {
    candidates.remove(handle);
  }

  /** Called before the kernel gets pages. A process that hides its mappings may have one. */
  void beforePages(long handle, int thread) {
    Candidate one = candidates.get(handle);
    if (one != null && (one.isMapped || mayBeMapped(one, thread))) {
      one.note().join();
    }
  }

  private boolean mayBeMapped(Candidate one, int thread) {
    long start = System.nanoTime();
    if (start - one.nextLook < 0) {
      return false;
    }
    if (mappedBy(thread).map(inodes -> inodes.contains(one.number)).orElse(true)) {
      return true;
    }
    // While READs keep coming, the pause doubles until it is that of the sweeps.
    long doubled = start - one.nextLook < one.pauseNanos ? 2 * one.pauseNanos : 0;
    one.pauseNanos =
        Math.max(PAUSE_FACTOR * (System.nanoTime() - start), Math.min(doubled, INTERVAL.toNanos()));
    one.nextLook = start + one.pauseNanos;
    return false;
  }

  private Optional<Set<Long>> mappedBy(int thread) {
    return SharedMappings.writable(thread, (int) device, (int) (device >>> 32));
  }

  private void sweepAfter(long nanos) {
    if (!candidates.isEmpty() && !threads.isClosed() && sweeping.compareAndSet(false, true)) {
      threads.schedule(Duration.ofNanos(nanos), this::sweep);
    }
  }

  private void sweep() {
    long start = System.nanoTime();
    try {
      Map<Integer, Set<Long>> byProcess = new HashMap<>();
      for (Candidate one : candidates.values()) {
        one.process = one.process == 0 ? Processes.processOf(one.opener) : one.process;
        Set<Long> mapped =
            byProcess.computeIfAbsent(one.process, id -> mappedBy(id).orElse(Set.of()));
        if (mapped.contains(one.number)) {
          var _ = one.note();
        }
      }
    } finally {
      sweeping.set(false);
      sweepAfter(Math.max(INTERVAL.toNanos(), PAUSE_FACTOR * (System.nanoTime() - start)));
    }
  }

  @Override
  public void close() {
    threads.close();
  }
}
