package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;

/**
 * Receives requests from the kernel for one thread, one after the other, and takes the replies.
 * Only this thread uses it, and closes it.
 */
public interface RequestSource extends AutoCloseable {
  /**
   * Waits for the next request. Called when the previous one has been served.
   *
   * @return false if there will be no more requests
   */
  boolean receive();

  /** Called when {@link CurrentRequest} shows the request to other threads. */
  default void noted() {}

  /** The request that was received last. */
  Request request();

  /** The reply to that request. */
  Reply reply();

  /** Whether the request waits for another thread's reply, and may have missed its INTERRUPT. */
  default boolean mayHaveMissedSignal() {
    return false;
  }

  /** If another thread sends the reply, waits until it has done so. */
  default void settle() {}

  @Override
  void close();
}
