package io.regionfs.fs.fuse.races;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.restart.DentryRecords;
import io.regionfs.fs.fuse.protocol.NodeIds;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Records under which parent and name the kernel has the dentry of each directory, until it forgets
 * the directory. {@link Lookups} says what for. Directories are named by their {@link NodeIds}.
 * Each method that returns one for an answer counts a lookup of it. Thread-safe.
 */
public final class KernelDirectories {
  /** Beyond that, the least recently used one is dropped. Fewer in a small heap. */
  private static final int MOST = (int) Math.min(1 << 18, Runtime.getRuntime().maxMemory() >> 12);

  /** Outdated parents may form a cycle. */
  static final int MOST_ANCESTORS = 2_048;

  private static final long NOWHERE = 0;

  // The states of a dentry. The next process reads these numbers.

  /** It is under its parent, and programs may hold it. */
  private static final int PLACED = 0;

  /** It may be anywhere. */
  private static final int DOUBTFUL = 1;

  /** The kernel takes it for removed, even if another host has moved it away just before. */
  private static final int DEAD = 2;

  /** A substitute that no program holds beyond its present call. */
  private static final int TEMPORARY = 3;

  /** A name in a directory. */
  public record Place(InodeId parent, Name name) {
    private static final long SPREAD = 0x9E3779B97F4A7C15L; // 2^64 / golden ratio

    /** A hash that is long enough to stand for the place. */
    private long key() {
      long hash = parent.value() * SPREAD;
      for (byte next : name.bytes()) {
        hash = (Long.rotateLeft(hash, 29) ^ next) * SPREAD;
      }
      return hash;
    }
  }

  /**
   * Where a dentry is.
   *
   * @param name null if only an earlier process has seen it
   */
  record Link(InodeId parent, @Nullable Name name) {}

  /** What the kernel does if it is told a directory's own number at a new place. */
  enum Move {
    /** It would fail. No lookup was counted. */
    IMPOSSIBLE,
    /** It drops the other dentry that it has there, and asks again. */
    POSTPONED,
    /** It moves the dentry if it gets the locks at once. */
    ATTEMPTED
  }

  private static final class Dentry {
    final InodeId nodeId;
    InodeId parent = InodeId.ROOT;
    long place = NOWHERE;
    @Nullable Name name;
    int state;
    long lookups;
    int slot = DentryRecords.NONE;

    Dentry(InodeId nodeId) {
      this.nodeId = nodeId;
    }

    boolean substitutes(InodeId directory) {
      return NodeIds.isSubstitute(nodeId) && NodeIds.inode(nodeId).equals(directory);
    }
  }

  private final DentryRecords records;

  @GuardedBy("this")
  private final Map<InodeId, Dentry> byNodeId = new LinkedHashMap<>(16, 0.75f, true);

  @GuardedBy("this")
  private final Map<Long, Dentry> byPlace = new HashMap<>();

  @GuardedBy("this")
  private int serial;

  public KernelDirectories(DentryRecords records) {
    this.records = records;
    for (DentryRecords.Saved saved : records.all()) {
      Dentry dentry = count(saved.nodeId()); // the kernel forgets all earlier lookups at once
      dentry.slot = saved.slot();
      put(dentry, saved.parent(), saved.place(), saved.state());
    }
  }

  /** The node id for a directory at this place; null if its dentry may be under another parent. */
  public synchronized @Nullable InodeId onFound(Place place, InodeId directory) {
    long key = place.key();
    Dentry there = byPlace.get(key);
    if (there != null && there.substitutes(directory)) {
      return there.state == PLACED ? count(there.nodeId).nodeId : null;
    }
    Dentry own = byNodeId.get(directory);
    if (own != null && (own.state != PLACED || !own.parent.equals(place.parent))) {
      return null;
    }
    put(count(directory), place, PLACED);
    return directory;
  }

  /** Null if the dentry may be anywhere. */
  synchronized @Nullable Link linkOf(InodeId nodeId) {
    Dentry dentry = byNodeId.get(nodeId);
    return dentry == null || dentry.state != PLACED ? null : new Link(dentry.parent, dentry.name);
  }

  /** Whether the kernel has the directory at this place, under any node id. */
  synchronized boolean isAt(Place place, InodeId directory) {
    Dentry there = byPlace.get(place.key());
    return there != null && NodeIds.inode(there.nodeId).equals(directory);
  }

  /** Whether the directory has another name in this parent. Its dentry then moves without locks. */
  synchronized boolean isBeside(Place place, InodeId directory) {
    Dentry own = byNodeId.get(directory);
    return own != null && own.parent.equals(place.parent) && own.place != place.key();
  }

  /** The answer has the directory's own number, unless the result forbids that. */
  synchronized Move beginMove(Place place, InodeId directory) {
    Dentry known = byNodeId.get(directory);
    if ((known != null && known.state == DEAD) || isWithin(place.parent, directory)) {
      return Move.IMPOSSIBLE;
    }
    Dentry there = byPlace.get(place.key());
    Dentry own = count(directory);
    put(own, own.parent, place.key(), DOUBTFUL);
    return there == null || there == own ? Move.ATTEMPTED : Move.POSTPONED;
  }

  @GuardedBy("this")
  private boolean isWithin(InodeId nodeId, InodeId top) {
    Dentry dentry = byNodeId.get(nodeId);
    for (int i = 0; dentry != null && i < MOST_ANCESTORS; i++) {
      if (dentry.nodeId.equals(top)) {
        return true;
      }
      dentry = byNodeId.get(dentry.parent);
    }
    return false;
  }

  /** A move has succeeded. If another one has begun since, their order is not known. */
  synchronized void onMoved(Place place, InodeId directory) {
    Dentry own = byNodeId.get(directory);
    if (own != null && own.state != DEAD) {
      own.name = place.name;
      put(own, place.parent, own.place, own.place == place.key() ? PLACED : DOUBTFUL);
    }
  }

  /**
   * A substitute that has no dentry at another place.
   *
   * @param temporary whether the caller lets go of it when its system call ends
   */
  public synchronized InodeId substitute(Place place, InodeId directory, boolean temporary) {
    Dentry there = byPlace.get(place.key());
    Dentry dentry =
        count(there != null && there.substitutes(directory) ? there.nodeId : unused(directory));
    boolean held = !temporary || (dentry == there && dentry.state == PLACED);
    put(dentry, place, held ? PLACED : TEMPORARY);
    return dentry.nodeId;
  }

  @GuardedBy("this")
  private InodeId unused(InodeId directory) {
    InodeId nodeId = NodeIds.directorySubstitute(directory, serial++);
    for (int i = 1; i < NodeIds.SERIALS && byNodeId.containsKey(nodeId); i++) {
      nodeId = NodeIds.directorySubstitute(directory, serial++);
    }
    return nodeId;
  }

  /** The kernel is told that no directory is at this place. */
  public synchronized void onVacated(Place place) {
    displace(place.key(), DOUBTFUL);
  }

  public synchronized void onRemoved(Place place) {
    displace(place.key(), DEAD);
  }

  /** The kernel moves the dentries that it has, whichever inodes the filesystem has moved. */
  public synchronized void onRenamed(Place from, Place to, boolean exchange) {
    Dentry source = byPlace.get(from.key());
    Dentry target = byPlace.get(to.key());
    int sourceState = source == null ? DOUBTFUL : source.state;
    if (exchange && target != null) {
      put(target, from, target.state);
    } else {
      onRemoved(to);
    }
    if (source != null) {
      put(source, to, sourceState);
    }
  }

  /** The kernel has found an inode by a file handle, which moves no dentry. */
  public synchronized void onFoundByHandle(InodeId nodeId) {
    Dentry dentry = byNodeId.get(nodeId);
    if (dentry != null) {
      dentry.lookups++;
    }
  }

  public synchronized void onForgotten(InodeId nodeId, long lookups) {
    Dentry dentry = byNodeId.get(nodeId);
    if (dentry != null) {
      dentry.lookups -= lookups;
      if (dentry.lookups <= 0) {
        remove(dentry);
      }
    }
  }

  @GuardedBy("this")
  private Dentry count(InodeId nodeId) {
    Dentry dentry = byNodeId.computeIfAbsent(nodeId, Dentry::new);
    dentry.lookups++;
    if (byNodeId.size() > MOST) {
      remove(byNodeId.values().iterator().next());
    }
    return dentry;
  }

  @GuardedBy("this")
  private void remove(Dentry dentry) {
    byNodeId.remove(dentry.nodeId);
    byPlace.remove(dentry.place, dentry);
    records.remove(dentry.slot);
  }

  @GuardedBy("this")
  private void displace(long place, int state) {
    Dentry there = byPlace.get(place);
    if (there != null) {
      put(there, there.parent, NOWHERE, state);
    }
  }

  @GuardedBy("this")
  private void put(Dentry dentry, Place place, int state) {
    dentry.name = place.name;
    put(dentry, place.parent, place.key(), state);
  }

  @GuardedBy("this")
  private void put(Dentry dentry, InodeId parent, long place, int state) {
    if (dentry.place == place && dentry.state == state && dentry.parent.equals(parent)) {
      return;
    }
    byPlace.remove(dentry.place, dentry);
    if (place != NOWHERE) {
      displace(place, DOUBTFUL);
      byPlace.put(place, dentry);
    }
    dentry.parent = parent;
    dentry.place = place;
    dentry.state = state;
    dentry.slot =
        records.write(new DentryRecords.Saved(dentry.slot, dentry.nodeId, parent, place, state));
  }
}
