package io.regionfs.fs.fuse.protocol;

/** Sends replies to the kernel. */
public interface ReplyChannel {
  /**
   * Sends one reply made of {@code count} struct iovec.
   *
   * @return false if the kernel no longer waits for it. Then what the request made, such as a
   *     handle, has to be undone.
   */
  boolean send(long vectors, int count);

  /** The calling thread answers its READ with bytes that were fetched ahead. */
  default void onFetchedAhead() {}

  /**
   * Whether the current request may wait without limit. A channel that it would occupy meanwhile
   * admits only some.
   */
  default boolean tryReserveWait() {
    return true;
  }
}
