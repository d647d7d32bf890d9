package io.regionfs.memory.store.keys;

import io.regionfs.net.verbs.Access;

/** What another host wants to do with memory that is exposed to it. */
public enum Wanted {
  /** A key that also permits writing will do, if there is one. */
  READ(Access.REMOTE_READ),
  WRITE(Access.REMOTE_WRITE),
  /** The key must not permit writing. */
  ONLY_READ(Access.REMOTE_READ),
  /** The key must work on the connection of a read-only host. */
  READ_AS_READ_ONLY_HOST(Access.READ_ONLY_HOSTS);

  private final Access access;

  Wanted(Access access) {
    this.access = access;
  }

  /**
   * @param most the most that the host's keys may permit
   */
  public static Wanted of(boolean write, Access most) {
    return switch (most) {
      case REMOTE_WRITE -> write ? WRITE : READ;
      case READ_ONLY_HOSTS -> READ_AS_READ_ONLY_HOST;
      case REMOTE_READ, LOCAL -> ONLY_READ;
    };
  }

  public boolean writes() {
    return this == WRITE;
  }

  /** What a new key permits. */
  public Access access() {
    return access;
  }

  boolean isMetBy(Access existing) {
    return existing == access || (this == READ && existing == Access.REMOTE_WRITE);
  }
}
