package io.regionfs.metadata.state.records;

import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileType;
import io.regionfs.proto.SnapshotDead;
import io.regionfs.proto.SnapshotEntries;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.proto.SnapshotRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Lets a snapshot write the inodes and names as they were when it began. Records how far it has
 * come, and saves the old version of what changes before the snapshot has written it.
 *
 * <p>The snapshot goes through the inodes by number, and through the names of each directory by
 * cookie. Numbers and cookies only grow, so it recognizes what is new and leaves it out. The dead
 * inodes come last.
 */
public final class PreImages {
  private static final int ENTRIES_PER_RECORD = 256;

  private final InodeTable table;
  private final DeadInodePreImages dead;
  private final int slice;

  /** The largest inode number when the snapshot began. */
  private final long lastInode;

  /**
   * The snapshot has written all inodes up to this one. If this is a directory, it has written its
   * names up to {@link #cookie}.
   */
  private long inode;

  private long cookie;

  /** Names in this directory with this cookie or a larger one are newer than the snapshot. */
  private long limit;

  private boolean inDirectory;

  /** Old versions that the snapshot has not written yet. */
  private final TreeMap<Long, SnapshotInode> savedInodes = new TreeMap<>();

  private final Map<Long, NavigableMap<Long, DirectoryEntry>> savedEntries = new HashMap<>();

  /**
   * Inodes that are newer than the snapshot although their numbers are smaller than {@link
   * #lastInode}: they come from a range that was reserved for a node.
   */
  private final Set<Long> newer = new HashSet<>();

  /**
   * @param dead the dead inodes by home
   * @param slice about how many inodes and names are read at a time under the lock
   */
  public PreImages(
      InodeTable table, NavigableMap<Integer, NavigableSet<Long>> dead, long lastInode, int slice) {
    this.table = table;
    this.dead = new DeadInodePreImages(dead);
    this.slice = slice;
    this.lastInode = lastInode;
  }

  /** To be called after an inode was added. */
  void added(long id) {
    if (id <= lastInode) {
      newer.add(id);
    }
  }

  /** To be called before an inode changes. */
  void save(Inode changing) {
    if (newer.contains(changing.id)) {
      return;
    }
    if (changing.id > inode && changing.id <= lastInode && !savedInodes.containsKey(changing.id)) {
      savedInodes.put(changing.id, changing.record().build());
    }
  }

  /** To be called before an entry changes, and after its directory was saved. */
  void save(Directory directory, Entry entry) {
    if (newer.contains(directory.id)) {
      return;
    }
    boolean written =
        directory.id < inode
            || (directory.id == inode && (!inDirectory || entry.cookie() <= cookie));
    if (!written && directory.id <= lastInode && entry.cookie() < limitOf(directory)) {
      savedEntries
          .computeIfAbsent(directory.id, id -> new TreeMap<>())
          .putIfAbsent(entry.cookie(), entry.record());
    }
  }

  DeadInodePreImages dead() {
    return dead;
  }

  private long limitOf(Directory directory) {
    if (directory.id == inode) {
      return limit;
    }
    SnapshotInode saved = savedInodes.get(directory.id);
    return saved == null ? directory.nextCookie() : saved.getNextCookie();
  }

  /**
   * Returns the next inodes and names as they were when the snapshot began. The list is empty at
   * the end.
   */
  public List<SnapshotRecord> next() {
    List<SnapshotRecord> records = new ArrayList<>();
    int taken = 0;
    while (taken < slice || records.isEmpty()) {
      if (inDirectory) {
        taken += 1 + takeEntries(records);
      } else if (takeInode(records)) {
        taken++;
      } else {
        SnapshotDead batch = dead.next(slice);
        if (batch == null) {
          return records;
        }
        records.add(SnapshotRecord.newBuilder().setDead(batch).build());
        taken += batch.getInodesCount();
      }
    }
    return records;
  }

  private boolean takeInode(List<SnapshotRecord> records) {
    Inode found = table.after(inode);
    while (found != null && newer.contains(found.id)) {
      found = table.after(found.id);
    }
    long live = found == null || found.id > lastInode ? Long.MAX_VALUE : found.id;
    SnapshotInode record;
    if (!savedInodes.isEmpty() && savedInodes.firstKey() <= live) {
      record = savedInodes.pollFirstEntry().getValue();
    } else if (found != null && found.id == live) {
      record = found.record().build();
    } else {
      return false;
    }
    inode = record.getId();
    cookie = 0;
    limit = record.getNextCookie();
    inDirectory = record.getType() == FileType.FILE_TYPE_DIRECTORY;
    records.add(SnapshotRecord.newBuilder().setInode(record).build());
    return true;
  }

  private int takeEntries(List<SnapshotRecord> records) {
    Batch batch = new Batch(savedEntries.getOrDefault(inode, new TreeMap<>()));
    if (table.find(inode) instanceof Directory directory) {
      directory.visitAfter(cookie, batch);
    }
    batch.takeSavedBelow(limit);
    int count = batch.message.getEntriesCount();
    if (count == 0) {
      inDirectory = false;
      savedEntries.remove(inode);
    } else {
      cookie = batch.message.getEntries(count - 1).getCookie();
      records.add(SnapshotRecord.newBuilder().setEntries(batch.message).build());
    }
    return count;
  }

  /**
   * Merges the entries of the directory with the saved ones. A saved entry replaces the present one
   * with the same cookie.
   */
  private final class Batch implements Predicate<Entry> {
    private final SnapshotEntries.Builder message =
        SnapshotEntries.newBuilder().setDirectory(inode);
    private final NavigableMap<Long, DirectoryEntry> saved;

    private Batch(NavigableMap<Long, DirectoryEntry> saved) {
      this.saved = saved;
    }

    private boolean isFull() {
      return message.getEntriesCount() >= Math.min(slice, ENTRIES_PER_RECORD);
    }

    private void takeSavedBelow(long end) {
      while (!isFull() && !saved.isEmpty() && saved.firstKey() < end) {
        message.addEntries(saved.pollFirstEntry().getValue());
      }
    }

    @Override
    public boolean test(Entry entry) {
      if (entry.cookie() >= limit) {
        return false;
      }
      takeSavedBelow(entry.cookie());
      if (isFull()) {
        return false;
      }
      boolean changed = !saved.isEmpty() && saved.firstKey() == entry.cookie();
      message.addEntries(changed ? saved.pollFirstEntry().getValue() : entry.record());
      return !isFull();
    }
  }
}
