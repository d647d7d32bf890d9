package io.regionfs.metadata;

/**
 * A lock, or a request for one: of flock(2), which covers the whole file, or of fcntl(2), which
 * covers a range of bytes.
 *
 * @param owner the number of the holder, unique within the node
 * @param flock whether it is of flock(2); the two kinds do not conflict with each other
 * @param first first byte, from 0
 * @param last last byte; Long.MAX_VALUE is the end of any file
 * @param pid the process that asked, for display only; 0: a process of another node
 */
public record Lock(long owner, boolean flock, boolean exclusive, long first, long last, int pid) {
  /** The byte of {@link #turnToCopy}, which no program can lock. */
  public static final long BEFORE_FIRST_BYTE = -1;

  /** The turn to copy an origin's file in a writable cache. No program's lock conflicts with it. */
  public static Lock turnToCopy(long owner) {
    return new Lock(owner, true, true, BEFORE_FIRST_BYTE, BEFORE_FIRST_BYTE, 0);
  }

  public boolean asksTheSame(Lock other) {
    return other.equals(new Lock(owner, flock, exclusive, first, last, other.pid));
  }
}
