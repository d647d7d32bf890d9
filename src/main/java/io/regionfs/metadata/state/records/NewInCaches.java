package io.regionfs.metadata.state.records;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The entries of caches' directories that programs have made, and those of the origin's directories
 * that lead to such entries or have {@link HiddenNames}. A copy of the new files follows these, so
 * its cost does not depend on the size of the origin. Derived from the directories, and in no
 * snapshot.
 */
public final class NewInCaches {
  /** By the directory's inode number, and then by cookie. No inner map is empty. */
  private final Map<Long, NavigableMap<Long, Entry>> entries = new HashMap<>();

  private final HiddenNames hidden;

  NewInCaches(HiddenNames hidden) {
    this.hidden = hidden;
  }

  /** In the order of their cookies. */
  public Collection<Entry> after(Directory directory, long cookie) {
    NavigableMap<Long, Entry> all = entries.get(directory.id);
    return all == null ? List.of() : all.tailMap(cookie, false).values();
  }

  /** A snapshot may bring the directories in any order. */
  void onNamed(Directory directory, Entry entry, @Nullable Inode inode) {
    if (!CachedInodes.isCached(directory)
        || (CachedInodes.isImported(inode)
            && !entries.containsKey(entry.inode)
            && !hidden.has(entry.inode))) {
      return;
    }
    Directory at = directory;
    Entry name = entry;
    while (at != null && name != null && add(at, name) && CachedInodes.isImported(at)) {
      name = at.name;
      at = at.namedIn;
    }
  }

  /** A program has changed an inode that has kept its only name. */
  void onChanged(Inode inode) {
    if (inode.namedIn != null && inode.name != null) {
      onNamed(inode.namedIn, inode.name, inode);
    }
  }

  /** Returns whether it is the directory's first one. */
  private boolean add(Directory directory, Entry entry) {
    boolean isFirst = !entries.containsKey(directory.id);
    entries.computeIfAbsent(directory.id, id -> new TreeMap<>()).put(entry.cookie(), entry);
    return isFirst;
  }

  void onStruck(Directory directory, Entry entry) {
    Directory at = directory;
    Entry name = entry;
    while (at != null
        && name != null
        && remove(at, name)
        && CachedInodes.isImported(at)
        && !hidden.has(at.id)) {
      name = at.name;
      at = at.namedIn;
    }
  }

  /** Returns whether it was the directory's last one. */
  private boolean remove(Directory directory, Entry entry) {
    NavigableMap<Long, Entry> all = entries.isEmpty() ? null : entries.get(directory.id);
    if (all == null || all.remove(entry.cookie()) == null || !all.isEmpty()) {
      return false;
    }
    entries.remove(directory.id);
    return true;
  }

  /** The inode belongs to no cache any more. */
  void onLeft(Inode inode) {
    entries.remove(inode.id);
    hidden.remove(inode.id);
    onChanged(inode);
  }
}
