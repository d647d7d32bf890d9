package io.regionfs.fs.fuse.protocol;

/** The connection to the kernel. It receives whole requests and sends whole replies. */
public interface FuseChannel extends ReplyChannel, AutoCloseable {
  /** What {@link #receive} returns when there will be no more requests: unmounted or aborted. */
  int END = -1;

  /**
   * Waits for a request and puts it at the address.
   *
   * @return its length in bytes, or {@link #END}
   */
  int receive(long address, int capacity);

  /** Called when other threads can see which request the calling thread serves. */
  default void noted() {}

  /**
   * Whether a node's request to itself is served only after all earlier ones were {@link #noted}.
   */
  default boolean takesTurns() {
    return false;
  }

  /** The calling thread is about to wait for requests that other threads have to receive. */
  default void letOthersReceive() {}

  /** The calling thread will receive no more requests. */
  default void leave() {}

  /**
   * Sends a message that no request asked for.
   *
   * @return 0, or the errno of the kernel's refusal
   */
  int tell(long address, int bytes);

  /** The thread that is in the kernel while this one calls {@link #tell}. */
  default int tellerFor(int thread) {
    return thread;
  }

  /**
   * Gives the kernel a file to read, write and map itself.
   *
   * @return its id, positive, or the negative errno of the kernel's refusal
   */
  int openBacking(int fd);

  /** Makes the kernel close the file with this id once no open file uses it any more. */
  void closeBacking(int id);

  /** Called when no thread uses the channel any more. */
  @Override
  default void close() {}
}
