package io.regionfs.net.verbs.soft;

/**
 * Sends the requests of a queue pair in a step of its own, after they have been posted. So a thread
 * need not hold a lock for posting while it sends. If another thread is sending, that thread sends
 * these requests too.
 *
 * <p>For queue pairs whose peer makes no requests. Answers are read only while a thread polls or
 * waits for completions.
 */
public interface Doorbell {
  /** From now on, posted requests wait for {@link #sendPosted}. */
  void deferSending();

  /** Sends all posted requests, or has the thread send them that is sending already. */
  void sendPosted();
}
