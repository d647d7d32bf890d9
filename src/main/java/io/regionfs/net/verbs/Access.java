package io.regionfs.net.verbs;

/** What a peer that knows the key may do with registered memory. */
public enum Access {
  /**
   * Nothing: the memory is only the local end of this host's own transfers. On iWARP, peers can
   * write to it all the same, because the answer to a READ arrives as a write.
   */
  LOCAL,
  REMOTE_READ,
  /**
   * Read, for peers that know only the secret of read-only hosts. Their connections have a
   * protection domain of their own, because keys can be guessed: many devices count them up. Such
   * peers reach no other memory, and other peers do not reach this memory.
   */
  READ_ONLY_HOSTS,
  /** Read, write and atomics. */
  REMOTE_WRITE
}
