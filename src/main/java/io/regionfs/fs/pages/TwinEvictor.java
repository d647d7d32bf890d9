package io.regionfs.fs.pages;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.memory.MemoryWatch;
import io.regionfs.base.restart.TwinFile;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the twins of all files within their memory. Before memory runs out, a thread has the kernel
 * drop {@linkplain Twins#victims some pages}. If memory runs out all the same, it is overdrawn.
 */
public final class TwinEvictor implements Twins.Taker, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TwinEvictor.class);
  private static final int MOST_PAGES_AT_ONCE = 2048;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** Memory that was not needed for this long is given back. */
  private static final Duration TRIM = Duration.ofSeconds(1);

  private final Environment environment;
  private final TwinMemory memory;
  private final Map<InodeId, InodePages> watched = new ConcurrentHashMap<>();
  private final Workers worker;
  private final AtomicBoolean dropDue = new AtomicBoolean();
  private final AtomicBoolean trimDue = new AtomicBoolean();
  private volatile @Nullable PageDropper kernel;
  private volatile @Nullable Consumer<InodePages> watch;

  /** Shared by the {@link ReadPages} of all files. */
  final AtomicInteger roomForDigests = ReadPages.newRoom();

  private volatile boolean warned;
  private volatile boolean refused;
  private volatile MemoryWatch.@Nullable Share share;
  private volatile @Nullable FileStore tmpfs;

  public TwinEvictor(Environment environment, long bytes) {
    this.environment = environment;
    memory = new TwinMemory(bytes);
    worker = new Workers(environment, "twin-evictor", 1);
  }

  /** From now on twins take only the memory that the watch leaves them. */
  public void giveWayBy(MemoryWatch host) {
    share = host.addWithPages(new Watched());
  }

  private final class Watched implements MemoryWatch.Cache {
    @Override
    public @Nullable FileStore sharedTmpfs() {
      return tmpfs;
    }

    @Override
    public long usedBytes() {
      return memory.heldBytes();
    }

    /** Begins below the least room, so that a limit from a shortage is raised again. */
    @Override
    public long droppableBytes() {
      return Math.max(0, memory.heldBytes() - (long) TwinMemory.LEAST_PAGES * KernelPage.BYTES / 2);
    }

    @Override
    public void limitTo(long bytes) {
      memory.limitTo(bytes);
    }

    @Override
    public void shrink() {
      memory.releaseExcess();
      dropIfShort();
    }
  }

  /** Sets the object that drops the kernel's pages. To be called before the kernel gets any. */
  public void kernel(PageDropper listener) {
    kernel = listener;
  }

  /** Sets a listener, which is told of each file of which the kernel gets pages. */
  public void onPagesGiven(Consumer<InodePages> listener) {
    watch = listener;
  }

  /** The kernel is about to get pages of this file. */
  void given(InodePages pages) {
    Consumer<InodePages> told = watch;
    if (told != null) {
      told.accept(pages);
    }
  }

  /** Null while nothing keeps pages. */
  @Nullable PageDropper kernel() {
    return kernel;
  }

  /** See {@link PageDropper#startWriteBacks}. */
  public Set<InodeId> startWriteBacks(List<InodeId> files) {
    PageDropper listener = kernel;
    return listener == null ? Set.of() : listener.startWriteBacks(files);
  }

  /** Says whether pages of this file may have twins, so that dropping them frees memory. */
  void watch(InodePages pages, boolean now) {
    if (now) {
      watched.put(pages.inode(), pages);
    } else {
      watched.remove(pages.inode(), pages);
      PageDropper listener = kernel;
      if (listener != null) {
        listener.endWriteBacks(pages.inode());
      }
    }
  }

  /**
   * Takes memory for twins, and waits for it if there is too little.
   *
   * @param twins is filled with addresses, and with 0 where even the overdraft has no memory
   */
  void take(InodePages pages, long[] twins, Duration patience) {
    long deadline = environment.nanos() + patience.toNanos();
    int taken = 0;
    do {
      taken = memory.take(twins, taken);
      watchMemory();
      dropIfShort();
    } while (taken < twins.length && deadline - environment.nanos() > 0 && awaitFree(deadline));
    Arrays.fill(twins, memory.overdraw(twins, taken), twins.length, 0);
    if (twins[twins.length - 1] == 0 && !refused) {
      refused = true;
      LOG.warn(
          "Pages of inode {} cannot be read, as their twins get no memory: raise -o twins=SIZE or ulimit -v, or make room in the memory directory",
          pages.inode());
    } else if (taken < twins.length && !patience.isZero() && !warned) {
      warned = true;
      LOG.warn(
          "Pages of inode {} and others are read slowly, as they wait for room: raise -o twins=SIZE",
          pages.inode());
    }
  }

  /** As {@link #take}, as far as there is room now. */
  void takeFree(long[] twins) {
    var _ = memory.take(twins, 0);
    watchMemory();
  }

  boolean hasRoom() {
    return !memory.isShort();
  }

  private void watchMemory() {
    MemoryWatch.Share limit = share;
    if (limit != null) {
      limit.watch();
    }
  }

  /** Returns false after the deadline, or when interrupted. */
  private boolean awaitFree(long deadline) {
    try {
      return environment.await(memory.whenFree(), Duration.ofNanos(deadline - environment.nanos()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** From now on twins outlive the process. Called before the kernel gets any page. */
  public void keepIn(TwinFile file) {
    memory.keepIn(file);
    tmpfs = file.tmpfs();
  }

  /** Copies all twins to a file. Called while no request is served. */
  public void saveTo(TwinFile file) throws IOException {
    memory.saveTo(file);
  }

  Twins.Labels labelsOf(InodeId inode) {
    return new Twins.Labels() {
      @Override
      public void label(long address, long page, int zeroedFrom) {
        memory.label(address, inode.value(), page, zeroedFrom);
      }

      @Override
      public void clear(long address) {
        memory.label(address, 0, 0, 0);
      }
    };
  }

  @Override
  public void give(long[] twins) {
    memory.give(twins);
    trimLater();
  }

  private void trimLater() {
    if (!trimDue.get() && memory.hasSpare() && trimDue.compareAndSet(false, true)) {
      worker.schedule(TRIM, this::trim);
    }
  }

  private void trim() {
    memory.trim();
    trimDue.set(false);
    trimLater();
  }

  private void dropIfShort() {
    if (!memory.isShort() || !dropDue.compareAndSet(false, true)) {
      return;
    }
    try {
      worker.executeUnlessClosed(this::dropWhileShort);
    } catch (OutOfMemoryError e) { // no thread can start now; the next read tries again
      dropDue.set(false);
      throw e;
    }
  }

  private void dropWhileShort() {
    dropDue.set(false);
    try {
      while (kernel != null && needsRoom()) {
        if (!dropSome()) {
          environment.sleep(Duration.ofMillis(10)); // the memory belongs to reads in progress
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // by close()
    }
  }

  private boolean needsRoom() {
    return !worker.isClosed() && memory.isShort();
  }

  /** Returns false if no page could be dropped. */
  private boolean dropSome() {
    boolean any = false;
    for (InodePages pages : watched.values()) {
      try {
        any |= needsRoom() && pages.evict(MOST_PAGES_AT_ONCE);
        memory.releaseExcess();
      } catch (RuntimeException e) {
        if (!worker.isClosed()) {
          LOG.error("pages could not be dropped", e);
        }
      }
    }
    return any;
  }

  /** Drops no more pages. Files may still be read. */
  @Override
  public void close() {

    worker.closeAndAwait(PATIENCE);
    memory.close();
  }
}
