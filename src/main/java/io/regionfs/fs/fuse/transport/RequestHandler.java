package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import java.time.Duration;
import java.util.List;

/** Answers the requests of one mount, for the threads of a {@link RequestLoop}. */
public interface RequestHandler {
  /**
   * Called after the answer to INIT and before the first request.
   *
   * @param servedBy the pools whose threads serve the requests
   */
  void begin(List<WorkerPool> servedBy);

  /**
   * Called when a thread has received a request, before {@link CurrentRequest} shows it to others.
   */
  void received(Request request);

  /** Answers one request. Each thread has its own request and reply. */
  void serve(Request request, Reply reply);

  Interrupts interrupts();

  /**
   * The number of threads that wait for the kernel to drop pages. To do so, the kernel sends
   * requests.
   */
  int droppingPages();

  /** From now on every request is refused. */
  void refuseAll();

  /**
   * Ends all waits for locks, then closes what the kernel left open. Called when the threads of the
   * pools serve no more requests.
   *
   * @return false if a request still waits for a lock: it will use the channel
   */
  boolean close(Duration patience);
}
