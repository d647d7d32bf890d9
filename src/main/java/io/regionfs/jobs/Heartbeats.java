package io.regionfs.jobs;

import io.regionfs.jobs.agent.AgentCall;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tells a lost host from one whose step is slow: a living agent sends a {@link
 * AgentCall#HEARTBEAT}. Only the steps that wait for a lost host fail. Its connection stays,
 * because an agent whose connection ends takes its host out of the cluster, and the host may come
 * back. For one thread, beside the one that reads.
 */
final class Heartbeats {
  static final Duration LOST_AFTER = AgentCall.HEARTBEAT.multipliedBy(6);

  /** Not messages, because a long listing on a slow link keeps the heartbeats back. */
  private final AtomicLong receivedBytes = new AtomicLong();

  private final Silence silence = new Silence();
  private boolean lost;
  private boolean hungUp;

  /** The agent's output, of which each block that is read counts as a sign of life. */
  InputStream listenTo(InputStream output) {
    return new FilterInputStream(output) {
      @Override
      public int read(byte[] into, int offset, int length) throws IOException {
        int count = super.read(into, offset, length);
        receivedBytes.addAndGet(Math.max(0, count));
        return count;
      }
    };
  }

  /** The agent sends no heartbeats while it cleans up. */
  void onHangUp() {
    hungUp = true;
  }

  /**
   * Is called once for each tick in which a step waits for the host. The silence adds up over the
   * steps, so only the first one waits for a lost host.
   */
  boolean tickAndCheckLoss() {
    lost = (lost || !hungUp) && silence.exceeds(LOST_AFTER, receivedBytes.get());
    return lost;
  }
}
