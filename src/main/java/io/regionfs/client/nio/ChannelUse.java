package io.regionfs.client.nio;

import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the operations that use an open file, so that it is closed after the last of them. A
 * channel can be closed while other threads read it.
 */
final class ChannelUse {
  private static final Logger LOG = LoggerFactory.getLogger(ChannelUse.class);

  private static final int CLOSED = 1 << 31;

  private final AtomicInteger state = new AtomicInteger();
  private final Runnable lastClose;

  /**
   * @param lastClose runs once: in {@link #close}, or else at the end of the last operation
   */
  ChannelUse(Runnable lastClose) {
    this.lastClose = lastClose;
  }

  /** False if the channel is closed. After true, the caller calls {@link #end}. */
  boolean begin() {
    if (state.incrementAndGet() > 0) {
      return true;
    }
    end();
    return false;
  }

  void end() {
    if (state.decrementAndGet() == CLOSED) {
      try {
        finish();
      } catch (RuntimeException e) {
        LOG.warn("A file was closed while it was in use, and then could not be closed", e);
      }
    }
  }

  /** Called once. */
  void close() {
    if (state.addAndGet(CLOSED) == CLOSED) {
      finish();
    }
  }

  /** A late {@link #begin} may bring the count back to nothing again. */
  private void finish() {
    if (state.compareAndSet(CLOSED, CLOSED | 1 << 30)) {
      lastClose.run();
    }
  }
}
