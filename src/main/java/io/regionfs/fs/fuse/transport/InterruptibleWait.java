package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.Errno;

/** A request that has left its thread to wait. An interrupt reaches it at once. */
public interface InterruptibleWait {
  /** The kernel's number for the request. */
  long unique();

  /** Whether its program waits again after EAGAIN. */
  boolean isRepeatable();

  /** Ends the waiting with this error. May be called by any thread. */
  void interrupt(Errno errno);
}
