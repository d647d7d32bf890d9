package io.regionfs.base.posix.memory;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps what a node can fetch again within the {@link SpareMemory}. Caches give way to programs,
 * and to the caches that were added after them. Nothing is measured while they have nothing to
 * drop. Thread-safe.
 */
public final class MemoryWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryWatch.class);
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(1);

  /** Measures the memory of a host. */
  public interface Gauge {
    /**
     * @param tmpfs as {@link Cache#sharedTmpfs}
     */
    SpareMemory read(@Nullable FileStore tmpfs) throws IOException;
  }

  /** Memory that can be dropped. Only {@link #shrink} may wait. */
  public interface Cache {
    /** Where its memory is; null unless programs need room there too. */
    @Nullable FileStore sharedTmpfs() throws IOException;

    /** The memory that the kernel has given to it. */
    long usedBytes();

    long droppableBytes();

    /** Sets the most for {@link #usedBytes}, which may be negative. */
    void limitTo(long bytes);

    /** Frees what exceeds the limit. */
    void shrink();
  }

  private final Environment environment;
  private final List<Share> shares = new CopyOnWriteArrayList<>();
  private final DeferredTask round;
  private volatile @Nullable Gauge gauge;

  public MemoryWatch(Environment environment) {
    this.environment = environment;
    this.round = new DeferredTask(environment, "memory-watch", () -> shares.forEach(Share::check));
  }

  /** The {@link Gauge} of a real host. */
  public static SpareMemory measureHost(@Nullable FileStore tmpfs) throws IOException {
    SpareMemory spare = SpareMemory.ofProcess(Path.of("/"));
    return tmpfs == null ? spare : spare.and(SpareMemory.in(tmpfs));
  }

  /** Until this call, caches have no limit. */
  public void follow(Gauge host) {
    gauge = host;
    shares.forEach(Share::watch);
  }

  public Share add(Cache cache) {
    return add(cache, 1);
  }

  /**
   * Adds a cache that has a copy of each page that programs may change. Such pages count as used,
   * although they are in the page cache: only this node can write them back, and it needs memory
   * for that. In a memory cgroup that is full of them, the kernel would kill the node, or have it
   * wait for its own answers (version 1, from Linux 6.16).
   */
  public Share addWithPages(Cache cache) {
    return add(cache, 2);
  }

  private synchronized Share add(Cache cache, int copies) {
    Share share = new Share(cache, copies, List.copyOf(shares));
    shares.add(share);
    return share;
  }

  /** The limit of one cache. Its monitor comes before the locks of all caches. */
  public final class Share {
    private final Cache cache;

    /** How many bytes of memory each byte of the cache takes. */
    private final int copies;

    private final List<Share> earlier;
    private volatile long dueNanos = environment.nanos();

    private Share(Cache cache, int copies, List<Share> earlier) {
      this.cache = cache;
      this.copies = copies;
      this.earlier = earlier;
    }

    /** To be called when the cache may have more to drop. Does not wait. */
    public void watch() {
      if (gauge != null && cache.droppableBytes() > 0) {
        round.runWithin(Duration.ofNanos(Math.max(0, dueNanos - environment.nanos())));
      }
    }

    /** Renews the cache's limit if it is too old for a decision, and returns whether it was. */
    @CanIgnoreReturnValue
    public boolean measureIfDue() {
      Gauge host = gauge;
      if (host == null || !isDue()) {
        return false;
      }
      measure(host);
      return true;
    }

    private boolean isDue() {
      return environment.nanos() - dueNanos >= 0;
    }

    private synchronized void measure(Gauge host) {
      if (!isDue()) {
        return;
      }
      Duration validFor = AFTER_FAILURE;
      try {
        long before = claimableBytes();
        SpareMemory spare = host.read(cache.sharedTmpfs());
        long pages = shares.stream().mapToLong(Share::pageBytes).sum();
        cache.limitTo((Math.min(before, claimableBytes()) + spare.bytes() - pages) / copies);
        validFor = spare.validFor();
      } catch (IOException e) {
        LOG.debug("The free memory is not known now", e);
      }
      dueNanos = environment.nanos() + validFor.toNanos();
    }

    /** What the gauge takes for free. */
    private long pageBytes() {
      return copies == 1 ? 0 : (copies - 1) * cache.usedBytes();
    }

    private long claimableBytes() {
      return copies * cache.usedBytes()
          + earlier.stream().mapToLong(one -> one.cache.droppableBytes()).sum();
    }

    private void check() {
      try {
        if (cache.droppableBytes() > 0) {
          measureIfDue();
          cache.shrink();
        }
        watch();
      } catch (RuntimeException | OutOfMemoryError e) { // as when no thread can start
        LOG.warn("A cache cannot be evicted for programs now", e);
        round.runWithin(AFTER_FAILURE);
      }
    }
  }

  @Override
  public void close() {
    round.close();
  }
}
