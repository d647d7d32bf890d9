package io.regionfs.client.nio;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The locks that this program holds or waits for. Locks are held on behalf of the whole program, so
 * two of its locks may never overlap. Safe for use by many threads.
 */
final class LockTable {
  @GuardedBy("this")
  private final Map<InodeId, List<FileLock>> locks = new HashMap<>();

  private final AtomicLong owners = new AtomicLong();

  /** A number for a channel, by which the metadata service knows its locks. */
  long newOwner() {
    return owners.incrementAndGet();
  }

  synchronized boolean isEmpty() {
    return locks.isEmpty();
  }

  synchronized void add(InodeId inode, FileLock lock) {
    List<FileLock> present = locks.computeIfAbsent(inode, id -> new ArrayList<>());
    for (FileLock other : present) {
      if (other.overlaps(lock.position(), lock.size())) {
        throw new OverlappingFileLockException();
      }
    }
    present.add(lock);
  }

  synchronized void remove(InodeId inode, FileLock lock) {
    List<FileLock> present = locks.get(inode);
    if (present != null) {
      present.remove(lock);
      if (present.isEmpty()) {
        locks.remove(inode);
      }
    }
  }

  synchronized void removeAll(InodeId inode, ClusterFileChannel channel) {
    List<FileLock> present = locks.get(inode);
    if (present != null) {
      present.removeIf(lock -> lock.acquiredBy() == channel);
      if (present.isEmpty()) {
        locks.remove(inode);
      }
    }
  }
}
