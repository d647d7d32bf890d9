package io.regionfs.fs.fuse.transport;

import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;

/**
 * Serves requests that come over io_uring. The kernel has a queue for each possible CPU, and wants
 * at least one entry in every queue. So there is a pool for each possible CPU, and its threads are
 * pinned to this CPU. One more pool reads /dev/fuse, where FORGET and INTERRUPT still arrive.
 */
public final class RingRequestLoop implements RequestLoop {
  private static final Path POSSIBLE = Path.of("/sys/devices/system/cpu/possible");
  private static final int THREADS_OF_ALL_QUEUES = 1024;
  private static final int LEAST_THREADS_OF_QUEUE = 8;
  private static final int READY_SECONDS = 10;
  private static final int SWEEP_SECONDS = 5;
  private static final Duration PAGES = Duration.ofSeconds(2);

  private final StoppableChannel channel;
  private final RequestHandler handler;
  private final ScheduledExecutorService clock;
  private final CpuAffinity affinity = new CpuAffinity();
  private final List<RingRequestSources> queues = new ArrayList<>();
  private final List<WorkerPool> pools = new ArrayList<>();

  /**
   * @param fuse the descriptor of /dev/fuse in non-blocking mode; the caller closes it
   * @param channel to the same /dev/fuse; closed with this object
   * @param buffers makes buffers of a capacity in bytes
   * @param clock the caller closes it
   */
  public RingRequestLoop(
      int fuse,
      StoppableChannel channel,
      Path mountPoint,
      RequestHandler handler,
      IntFunction<TransferBuffer> buffers,
      ScheduledExecutorService clock,
      int maxThreads)
      throws IOException {
    int cpus = possibleCpus();
    int threads = threadsOfQueue(cpus, maxThreads);
    this.channel = channel;
    this.clock = clock;
    this.handler = handler;
    pools.add(
        new WorkerPool(
            () -> new DeviceRequestSource(channel, buffers), handler, clock, 1, 1, "fuse"));
    for (int cpu = 0; cpu < cpus; cpu++) {
      RingRequestSources sources =
          new RingRequestSources(
              fuse,
              cpu,
              channel.stopDescriptor(),
              buffers,
              affinity,
              () -> ask(mountPoint),
              threads);
      queues.add(sources);
      pools.add(new WorkerPool(sources, handler, clock, 1, threads, "fuse-cpu" + cpu));
    }
  }

  /** A queue never gives a thread or its buffer back, so many queues get fewer each. */
  static int threadsOfQueue(int queues, int maxThreads) {
    return Math.min(maxThreads, Math.max(LEAST_THREADS_OF_QUEUE, THREADS_OF_ALL_QUEUES / queues));
  }

  private static void ask(Path mountPoint) {
    try (SelfRequest selfRequest = new SelfRequest(mountPoint)) {
      selfRequest.ask();
    }
  }

  /** The number of queues that the kernel makes: 4 if the possible CPUs are "0-3". */
  static int possibleCpus() throws IOException {
    String[] bounds = Files.readString(POSSIBLE).strip().split("[-,]", -1);
    return Integer.parseInt(bounds[bounds.length - 1]) + 1;
  }

  @Override
  public void start() throws RingsRefusedException {
    handler.begin(pools);
    pools.forEach(WorkerPool::start);
    for (RingRequestSources sources : queues) {
      try {
        sources.ready().get(READY_SECONDS, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new RingsRefusedException("interrupted", e);
      } catch (ExecutionException e) {
        throw new RingsRefusedException(String.valueOf(e.getCause()), e);
      } catch (TimeoutException e) {
        throw new RingsRefusedException("a queue is not ready after seconds", e);
      }
    }
    Future<?> _ =
        clock.scheduleWithFixedDelay(
            affinity::sweep, SWEEP_SECONDS, SWEEP_SECONDS, TimeUnit.SECONDS);
  }

  @Override
  public List<WorkerPool> pools() {
    return pools;
  }

  @Override
  public boolean leave() {
    handler.refuseAll();
    pools.forEach(WorkerPool::leaveAfterNextRequest);
    long deadline = System.nanoTime() + PAGES.toNanos();
    while (handler.droppingPages() > 0 && System.nanoTime() - deadline < 0) {
      try {
        TimeUnit.MILLISECONDS.sleep(5);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        break;
      }
    }
    channel.stop();
    return true;
  }

  @Override
  public boolean join(Duration patience) {
    long deadline = System.nanoTime() + patience.toNanos();
    boolean all = true;
    for (WorkerPool pool : pools) {
      all &= pool.join(deadline);
    }
    all = all && handler.close(patience);
    for (RingRequestSources sources : queues) {
      all = all && sources.release(deadline);
    }
    if (all) {
      channel.close();
    }
    return all;
  }
}
