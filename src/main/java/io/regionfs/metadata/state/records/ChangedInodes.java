package io.regionfs.metadata.state.records;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What one command changed, as far as clients can see it: the inodes whose attributes, extended
 * attributes or names changed. A new inode is not in the list, but its directory is. The object is
 * reused for every command.
 */
public final class ChangedInodes {
  private long[] inodes = new long[8];
  private int count;
  private final List<Told> told = new ArrayList<>();
  private final List<Long> toldToAll = new ArrayList<>();

  void clear() {
    count = 0;
    told.clear();
    toldToAll.clear();
  }

  void note(long inode) {
    for (int i = 0; i < Math.min(count, 8); i++) {
      if (inodes[i] == inode) {
        return;
      }
    }
    if (count == inodes.length) {
      inodes = Arrays.copyOf(inodes, 2 * count);
    }
    inodes[count++] = inode;
  }

  void tell(long inode, List<Integer> nodes) {
    told.add(new Told(inode, nodes));
  }

  void tellAll(long inode) {
    toldToAll.add(inode);
  }

  public int count() {
    return count;
  }

  /** Returns a changed inode. If there are many, some may appear twice. */
  public long inode(int index) {
    return inodes[index];
  }

  /**
   * A change that these nodes hear of even if they have no lease on the inode. The nodes are in
   * ascending order.
   */
  public record Told(long inode, List<Integer> nodes) {}

  /**
   * Returns the changes that certain nodes must hear of:
   *
   * <ul>
   *   <li>A file now has a set-user-id bit, a set-group-id bit or a capability. Its writers hear of
   *       it, because their writes have to remove these.
   *   <li>A file was ended. The nodes that have it open hear of it.
   * </ul>
   */
  public List<Told> told() {
    return told;
  }

  /**
   * The files that {@linkplain Inode#lacksStores lack stores} from now on. Nobody knows which nodes
   * read them, because an open under a lease outlasts that lease.
   */
  public List<Long> toldToAll() {
    return toldToAll;
  }
}
