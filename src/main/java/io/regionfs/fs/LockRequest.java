package io.regionfs.fs;

/**
 * A lock on bytes of a file, held or asked for. flock(2) locks all bytes, fcntl(2) a range.
 *
 * @param owner the kernel's number of the owner: a table of open files (POSIX locks) or an open
 *     file description (flock, OFD locks)
 * @param flock whether this is a lock of flock(2); these and the locks of fcntl(2) do not affect
 *     each other
 * @param first first byte
 * @param last last byte; Long.MAX_VALUE is the end of any file
 * @param pid the process that asks, for people and F_GETLK
 */
public record LockRequest(long owner, boolean flock, Kind kind, long first, long last, int pid) {
  /** What is asked for. */
  public enum Kind {
    SHARED,
    EXCLUSIVE,
    UNLOCK
  }

  /** The request that takes this lock back. */
  LockRequest released() {
    return new LockRequest(owner, flock, Kind.UNLOCK, first, last, pid);
  }
}
