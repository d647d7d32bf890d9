package io.regionfs.metadata.state.records;

import io.regionfs.proto.EndLocks;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import java.util.Comparator;

/**
 * The owner of locks: for fcntl(2) a table of open files, for flock(2) an open file description.
 * Owners have an order, so that every replica goes through them in the same way.
 *
 * @param number unique within the node
 * @param flock whether the owner locks by flock(2)
 */
public record LockOwner(int node, long number, boolean flock) implements Comparable<LockOwner> {
  private static final Comparator<LockOwner> ORDER =
      Comparator.comparingInt(LockOwner::node)
          .thenComparingLong(LockOwner::number)
          .thenComparing(LockOwner::flock);

  public static LockOwner of(FileLock lock) {
    return new LockOwner(lock.getNode(), lock.getOwner(), lock.getFlock());
  }

  public static LockOwner of(EndLocks end) {
    return new LockOwner(end.getNode(), end.getOwner(), end.getFlock());
  }

  /** Whether two locks have different owners, and cannot both be held. */
  public static boolean conflict(FileLock one, FileLock other) {
    return one.getFlock() == other.getFlock()
        && (one.getKind() == LockKind.LOCK_KIND_EXCLUSIVE
            || other.getKind() == LockKind.LOCK_KIND_EXCLUSIVE)
        && one.getFirst() <= other.getLast()
        && other.getFirst() <= one.getLast()
        && (one.getNode() != other.getNode() || one.getOwner() != other.getOwner());
  }

  @Override
  public int compareTo(LockOwner other) {
    return ORDER.compare(this, other);
  }
}
