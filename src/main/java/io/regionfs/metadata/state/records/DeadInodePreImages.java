package io.regionfs.metadata.state.records;

import io.regionfs.proto.SnapshotDead;
import java.util.HashSet;
import java.util.Iterator;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Lets a snapshot write the dead inodes of the homes as they were when it began. Records how far it
 * has come, and which dead inodes were added and removed since.
 */
final class DeadInodePreImages {
  private final NavigableMap<Integer, NavigableSet<Long>> live;

  /** The snapshot has written all earlier homes, and this one up to {@link #last}. */
  private int home = Integer.MIN_VALUE;

  private long last = Long.MIN_VALUE;

  /** Dead inodes that their home dropped before the snapshot had written them. */
  private final NavigableMap<Integer, NavigableSet<Long>> dropped = new TreeMap<>();

  private final Set<Dead> added = new HashSet<>();

  /** Files with copies or stripes die at several homes. */
  private record Dead(int home, long inode) {}

  DeadInodePreImages(NavigableMap<Integer, NavigableSet<Long>> live) {
    this.live = live;
  }

  void added(int at, long inode) {
    added.add(new Dead(at, inode));
  }

  void dropped(int of, long inode) {
    boolean written = of < home || (of == home && inode <= last);
    if (!added.remove(new Dead(of, inode)) && !written) {
      dropped.computeIfAbsent(of, key -> new TreeSet<>()).add(inode);
    }
  }

  /** Returns the next dead inodes of one home, up to the limit; null at the end. */
  @Nullable SnapshotDead next(int limit) {
    while (true) {
      SnapshotDead.Builder batch = SnapshotDead.newBuilder().setHome(home);
      take(
          live.getOrDefault(home, new TreeSet<>()).tailSet(last, false).iterator(),
          dropped.getOrDefault(home, new TreeSet<>()),
          limit,
          batch);
      if (batch.getInodesCount() > 0) {
        return batch.build();
      }
      Integer alive = live.higherKey(home);
      Integer gone = dropped.higherKey(home);
      if (alive == null && gone == null) {
        return null;
      }
      home = gone == null || (alive != null && alive < gone) ? alive : gone;
      last = Long.MIN_VALUE;
    }
  }

  private void take(
      Iterator<Long> alive, NavigableSet<Long> gone, int limit, SnapshotDead.Builder batch) {
    Long next = nextOld(alive);
    while (batch.getInodesCount() < limit && (next != null || !gone.isEmpty())) {
      if (next == null || (!gone.isEmpty() && gone.first() < next)) {
        last = gone.pollFirst();
      } else {
        last = next;
        next = nextOld(alive);
      }
      batch.addInodes(last);
    }
  }

  private @Nullable Long nextOld(Iterator<Long> alive) {
    while (alive.hasNext()) {
      Long inode = alive.next();
      if (!added.contains(new Dead(home, inode))) {
        return inode;
      }
    }
    return null;
  }
}
