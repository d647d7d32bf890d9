package io.regionfs.fs.fuse.handlers;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.transport.InterruptibleWait;
import io.regionfs.fs.fuse.transport.Interrupts;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One request that waits for a lock. It has a thread of its own, which also answers it. Any thread
 * may interrupt it, even before its thread runs.
 */
final class LockWait implements InterruptibleWait, Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(LockWait.class);

  private final Interrupts interrupts;
  private final OpenFile file;
  private final LockRequest request;
  private final Runnable afterGrant;
  private final Reply reply;

  @GuardedBy("this")
  private @Nullable Thread thread;

  /** The error with which an interrupted wait ends; null if it was not interrupted. */
  @GuardedBy("this")
  private @Nullable Errno interrupted;

  /**
   * @param file the kernel keeps it open until the reply
   * @param reply this object closes it
   */
  LockWait(
      Interrupts interrupts, OpenFile file, LockRequest request, Runnable afterGrant, Reply reply) {
    this.afterGrant = afterGrant;
    this.interrupts = interrupts;
    this.file = file;
    this.request = request;
    this.reply = reply;
  }

  @Override
  public long unique() {
    return reply.unique();
  }

  @Override
  public boolean isRepeatable() {
    return false;
  }

  @Override
  public synchronized void interrupt(Errno errno) {
    interrupted = errno;
    if (thread != null) {
      thread.interrupt();
    }
  }

  @Override
  public void run() {
    try (reply) {
      begin();
      Errno refusal = refusal();
      Errno interruption = end();
      if (refusal == Errno.EINTR && interruption != null) {
        refusal = interruption;
      }
      var _ = refusal == null ? reply.send() : reply.error(refusal);
    }
  }

  private @Nullable Errno refusal() {
    try {
      file.lock(request, true);
      afterGrant.run();
      return null;
    } catch (FsException e) {
      LOG.debug("{}: {}", request, e.getMessage());
      return e.errno();
    } catch (Throwable e) {
      LOG.error("{} failed: EIO", request, e);
      return Errno.EIO;
    }
  }

  private synchronized void begin() {
    thread = Thread.currentThread();
    if (interrupted != null) {
      thread.interrupt();
    }
  }

  /** Ends the wait. After this, no interrupt reaches the thread, and none is pending. */
  private @Nullable Errno end() {
    interrupts.remove(this);
    synchronized (this) {
      thread = null;
      var _ = Thread.interrupted();
      return interrupted;
    }
  }
}
