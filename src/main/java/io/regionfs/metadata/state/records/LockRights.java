package io.regionfs.metadata.state.records;

import io.regionfs.proto.LockRight;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Only old logs and snapshots have these: the files whose locks a node of 0.4.0 granted by itself.
 * The service has no lock of such a file, and each command or query about its locks waits until the
 * node has returned the right, with the locks that are held. A right ends as locks do: with its
 * node's membership or process.
 */
public final class LockRights {
  private final TreeMap<Long, LockRight> byInode = new TreeMap<>();

  /** The number under which the right is recalled like a delegated inode. No inode has it. */
  public static long key(long inode) {
    return ~inode;
  }

  public @Nullable LockRight find(long inode) {
    return byInode.get(inode);
  }

  /** 0: none. */
  public int holder(long inode) {
    LockRight right = find(inode);
    return right == null ? 0 : right.getNode();
  }

  public void add(LockRight right) {
    byInode.put(right.getInode(), right);
  }

  public void remove(long inode) {
    byInode.remove(inode);
  }

  /** The files whose right a node has, in ascending order. */
  public List<Long> of(int node) {
    return byInode.values().stream()
        .filter(right -> right.getNode() == node)
        .map(LockRight::getInode)
        .toList();
  }

  public Collection<LockRight> records() {
    return byInode.values();
  }

  public void addTo(Fingerprint print) {
    records()
        .forEach(right -> print.add(right.getInode()).add(right.getNode()).add(right.getNumber()));
  }
}
