package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * The sources for one CPU's queue of FUSE over io_uring. The kernel gives a request to the source
 * that became free last, so the other sources only cost memory. No source can be withdrawn while
 * the filesystem is mounted.
 *
 * <p>Thread-safe.
 */
public final class RingRequestSources implements RequestSources {
  /** A source and the thread that is pinned for it. */
  private record Opened(RingRequestSource source, int thread) {}

  private final int fuse;
  private final int cpu;
  private final int stop;
  private final IntFunction<TransferBuffer> buffers;
  private final CpuAffinity affinity;
  private final Runnable request;
  private final Semaphore waits;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  @GuardedBy("this")
  private final List<Opened> opened = new ArrayList<>();

  /**
   * @param stop an eventfd; when it is readable, no source waits any more
   * @param request makes a request; it comes to this queue if a thread on this CPU runs it
   * @param threads of the queue; half of them may wait for words
   */
  RingRequestSources(
      int fuse,
      int cpu,
      int stop,
      IntFunction<TransferBuffer> buffers,
      CpuAffinity affinity,
      Runnable request,
      int threads) {
    this.waits = new Semaphore(threads / 2);
    this.fuse = fuse;
    this.cpu = cpu;
    this.stop = stop;
    this.buffers = buffers;
    this.affinity = affinity;
    this.request = request;
  }

  /** Completes when the kernel has accepted the first source; fails if the kernel refuses it. */
  CompletableFuture<Void> ready() {
    return ready;
  }

  @Override
  public RequestSource open() {
    try {
      int thread = CpuAffinity.thisThread();
      affinity.pin(cpu, thread);
      RingRequestSource source = new RingRequestSource(fuse, cpu, stop, buffers, waits);
      int errno = source.register();
      if (errno != 0) {
        source.release();
        throw new IOException("the kernel refuses a queue for CPU " + cpu + ": errno " + errno);
      }
      synchronized (this) {
        opened.add(new Opened(source, thread));
      }
      if (!ready.complete(null)) {
        wake();
      }
      return source;
    } catch (IOException e) {
      ready.completeExceptionally(e);
      throw new UncheckedIOException(e);
    } catch (RuntimeException | Error e) {
      ready.completeExceptionally(e);
      throw e;
    }
  }

  /**
   * Makes a request to this queue. Requests that arrived while no source was free are not given to
   * a new source by themselves, but only after a source has answered a request.
   */
  private void wake() {
    DaemonThreads.execute(() -> affinity.runOn(cpu, request), "fuse-self-request-" + cpu);
  }

  @Override
  public boolean mayShrink() {
    return false;
  }

  /**
   * Frees the sources whose threads have ended. Waits for threads that are about to end.
   *
   * @param deadline by {@link System#nanoTime}
   * @return false if the kernel may still use some of the sources
   */
  synchronized boolean release(long deadline) {
    for (Iterator<Opened> all = opened.iterator(); all.hasNext(); ) {
      Opened one = all.next();
      while (CpuAffinity.isAlive(one.thread())) {
        if (System.nanoTime() - deadline > 0) {
          return false;
        }
        try {
          TimeUnit.MILLISECONDS.sleep(1);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          return false;
        }
      }
      one.source().release();
      affinity.forget(one.thread());
      all.remove();
    }
    return true;
  }
}
