package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.FuseTimeout;
import io.regionfs.fs.fuse.protocol.Request;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends requests before the kernel aborts the whole connection for them ({@link FuseTimeout}). The
 * kernel counts from a request's creation, also through restarts, so each gets only a part of the
 * timeout. For one thread.
 */
final class OverdueRequests {
  private static final Logger LOG = LoggerFactory.getLogger(OverdueRequests.class);

  private static final int CHECKS_IN_TIMEOUT = 32;

  private final Duration timeout;

  /** For a request that fails. The rest is for ending it. */
  private final long lastNanos;

  /** For a wait that its program repeats. That costs little, and leaves time for a restart. */
  private final long repeatedNanos;

  /** For a wait that has spent an unknown time in an earlier process. */
  private final long resentNanos;

  private boolean warned;

  OverdueRequests(Duration timeout) {
    this.timeout = timeout;
    lastNanos = timeout.toNanos() / 4 * 3;
    repeatedNanos = timeout.toNanos() / 4;
    resentNanos = timeout.toNanos() / 16;
  }

  /** Of the checks. */
  Duration period() {
    return timeout.dividedBy(CHECKS_IN_TIMEOUT);
  }

  void check(CurrentRequest thread) {
    long request = thread.unique(); // first, or the age could be an earlier request's
    if (thread.age() >= lastNanos && thread.interruptAsOverdue(request)) {
      warn(Errno.ETIMEDOUT);
    }
  }

  /** Returns false if the wait may go on. */
  boolean tryEnd(InterruptibleWait wait, long ageNanos) {
    long allowed = wait.isRepeatable() ? repeatedNanos : lastNanos;
    if (ageNanos < (Request.isResent(wait.unique()) ? resentNanos : allowed)) {
      return false;
    }
    if (wait.isRepeatable()) {
      wait.interrupt(Errno.EAGAIN);
    } else {
      wait.interrupt(Errno.ENOLCK); // without a signal, the kernel does not restart the call
      warn(Errno.ENOLCK);
    }
    return true;
  }

  private void warn(Errno errno) {
    if (warned) {
      LOG.debug("An overdue request fails with {}", errno);
    } else {
      warned = true;
      LOG.warn(
          "A request fails with {}, because the kernel would abort the mount after {} s. Others may follow. To let them wait, raise {} and mount again",
          errno,
          timeout.toSeconds(),
          FuseTimeout.MAX);
    }
  }
}
