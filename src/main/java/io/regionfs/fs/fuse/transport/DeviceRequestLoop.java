package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.memory.TransferBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.IntFunction;

/** Serves requests with threads that read /dev/fuse. */
public final class DeviceRequestLoop implements RequestLoop {
  private static final int FIRST_THREADS = 2;

  private final FuseChannel channel;
  private final RequestHandler handler;
  private final WorkerPool pool;

  /**
   * @param channel closed with this object
   * @param buffers makes buffers of a capacity in bytes
   * @param clock the caller closes it
   */
  public DeviceRequestLoop(
      FuseChannel channel,
      RequestHandler handler,
      IntFunction<TransferBuffer> buffers,
      ScheduledExecutorService clock,
      int maxThreads) {
    this.channel = channel;
    this.handler = handler;
    this.pool =
        new WorkerPool(
            () -> new DeviceRequestSource(channel, buffers),
            handler,
            clock,
            FIRST_THREADS,
            maxThreads,
            "fuse");
  }

  @Override
  public void start() {
    handler.begin(pools());
    pool.start();
  }

  @Override
  public List<WorkerPool> pools() {
    return List.of(pool);
  }

  @Override
  public boolean leave() {
    handler.refuseAll();
    pool.leaveAfterNextRequest();
    return false;
  }

  @Override
  public boolean join(Duration patience) {
    if (!pool.join(System.nanoTime() + patience.toNanos()) || !handler.close(patience)) {
      return false;
    }
    channel.close();
    return true;
  }
}
