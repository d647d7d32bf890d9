package io.regionfs.net.verbs;

/**
 * Memory that the device can access until this object is closed. Whoever allocated the memory must
 * not free it earlier.
 */
public interface RegisteredMemory extends AutoCloseable {
  /** Address of the first byte in this process. */
  long address();

  long length();

  /**
   * Address of the first byte in work requests of peers, used with {@link #remoteKey}. It may
   * differ from {@link #address}.
   */
  long remoteAddress();

  /**
   * Key of the memory in this host's own work requests. They address it by {@link #address}.
   *
   * @throws IllegalStateException if the memory is registered for access by peers. Drivers disagree
   *     about the local address of such memory, so it cannot be the local end of a transfer.
   */
  int localKey();

  /** Key of the memory in work requests of peers. */
  int remoteKey();

  /**
   * Whether the device uses a second mapping of the memory. That mapping keeps the file beneath
   * open until this object is closed, even if the mapping at {@link #address} is removed earlier.
   */
  default boolean hasOwnMapping() {
    return false;
  }

  /**
   * Whether the device uses the physical pages that the memory had when it was registered, even
   * after their file has got others.
   */
  default boolean isPinned() {
    return false;
  }

  /**
   * Deregisters the memory. If a peer accesses it later, the access fails and that peer's
   * connection ends. May be called twice.
   */
  @Override
  void close();
}
