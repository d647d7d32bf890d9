package io.regionfs.net.verbs.soft;

/** A queue pair whose connection can be left to the threads that poll or wait for completions. */
public interface PolledQueuePair {
  /**
   * From now on the device need not read the connection between two waits, so what arrives then
   * wakes no thread. The peer's requests are carried out and acknowledged that much later.
   */
  void readWhenPolled();

  /**
   * From now on a signalled SEND or WRITE may complete as late as the peer's next message or the
   * next signalled one, so that its acknowledgement wakes no thread. The owner must not wait for a
   * completion unless two are due.
   */
  void completeSendsLazily();
}
