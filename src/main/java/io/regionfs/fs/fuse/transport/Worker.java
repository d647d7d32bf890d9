package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.Request;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One thread that receives requests and serves them, until the mount ends or the pool has too many
 * threads.
 */
public final class Worker implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

  private final WorkerPool pool;
  private final RequestSources sources;
  private final RequestHandler handler;

  Worker(WorkerPool pool, RequestSources sources, RequestHandler handler) {
    this.pool = pool;
    this.sources = sources;
    this.handler = handler;
  }

  @Override
  public void run() {
    CurrentRequest current = pool.joined();
    boolean idle = true;
    boolean told = false;
    try (RequestSource source = sources.open()) {
      while (!told) {
        if (!source.receive()) {
          pool.end();
          return;
        }
        idle = false;
        Request request = source.request();
        handler.received(request);
        // This comes before another thread can read the INTERRUPT for the request.
        current.begin(request);
        source.noted();
        pool.taken();
        handler.serve(request, source.reply());
        if (source.mayHaveMissedSignal()) {
          handler.interrupts().lookForMissedSignal(current);
        }
        source.settle();
        current.end();
        told = !pool.served();
        idle = !told;
      }
    } catch (Throwable e) {
      LOG.error("A FUSE thread ended; the others go on", e);
    } finally {
      pool.left(current, told, idle);
    }
  }
}
