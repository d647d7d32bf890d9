package io.regionfs.fs.fuse.transport;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Receives the requests of one mount over one of the transports, with the threads that serve them.
 */
public interface RequestLoop {
  /**
   * Begins to receive requests. Called after the answer to INIT.
   *
   * @throws RingsRefusedException if the kernel refuses this transport
   */
  void start() throws RingsRefusedException;

  /** Its pools of threads. */
  List<WorkerPool> pools();

  /**
   * From now on requests are refused, and each thread ends after its next request.
   *
   * @return whether threads that are waiting for a request end, too
   */
  boolean leave();

  /**
   * Waits for every thread, then closes what the kernel left open.
   *
   * @return false if some threads are still running: they use the channel
   */
  boolean join(Duration patience);

  /** Completes when the kernel sends no more requests and every thread has left its loop. */
  default CompletableFuture<Void> ended() {
    return CompletableFuture.allOf(
        pools().stream().map(WorkerPool::ended).toArray(CompletableFuture<?>[]::new));
  }

  default int threads() {
    return pools().stream().mapToInt(WorkerPool::threads).sum();
  }

  /** Requests that are being served now. */
  default int busy() {
    return pools().stream().mapToInt(WorkerPool::busy).sum();
  }
}
