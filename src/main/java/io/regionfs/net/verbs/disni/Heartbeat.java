package io.regionfs.net.verbs.disni;

import io.regionfs.base.posix.RawMemory;

/**
 * The heartbeat of a connection that this host has opened. It increments the pulse, a word in the
 * peer's memory, and reads it back. So each host learns that the other one is alive. The fabric's
 * keeper thread sends the heartbeat, or on a busy connection the next thread that posts. Any thread
 * that takes completions off the queue completes it, as it does other batches.
 */
final class Heartbeat {
  private final DisniBatch batch;
  private final HeartbeatTable table;
  private final long words;
  private final HeartbeatTimes times;
  private long count;
  private volatile long sentNanos;

  private Heartbeat(DisniFabric fabric, long words, AcceptData pulse) {
    this.table = fabric.heartbeats();
    this.words = words;
    this.times = fabric.pulse();
    batch = new DisniBatch(fabric.limits(), table.sink(), false);
    sentNanos = System.nanoTime();
    long remote = pulse.pulseAddress();
    int key = table.localKey();
    batch.write(words + HeartbeatTable.PULSE, key, remote, pulse.pulseKey(), Long.BYTES);
    batch.read(words + HeartbeatTable.READ_BACK, key, remote, pulse.pulseKey(), Long.BYTES);
  }

  /**
   * Makes the heartbeat of a connection. It is never sent if the table has no free slot or the peer
   * has no pulse for this connection.
   */
  static Heartbeat of(DisniFabric fabric, AcceptData pulse) {
    long words = pulse.pulseAddress() == 0 ? 0 : fabric.heartbeats().take();
    return new Heartbeat(fabric, words, pulse);
  }

  DisniBatch batch() {
    return batch;
  }

  boolean isDue() {
    return words != 0 && System.nanoTime() - sentNanos >= times.period().toNanos();
  }

  boolean isOverdue() {
    return System.nanoTime() - sentNanos >= times.answer().toNanos();
  }

  /** Increments the word to send. Called immediately before the batch is posted. */
  void next() {
    sentNanos = System.nanoTime();
    RawMemory.putLong(words + HeartbeatTable.PULSE, ++count);
  }

  /** Frees the slot. The queue pair must have been destroyed before. */
  void release() {
    table.giveBack(words);
  }
}
