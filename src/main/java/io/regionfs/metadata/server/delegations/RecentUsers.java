package io.regionfs.metadata.server.delegations;

/**
 * Which nodes have used inodes lately, as far as they asked this leader. Inodes share places, so a
 * node may get one that another one uses, and has to return it.
 */
final class RecentUsers {
  private static final int PLACES = 1 << 15;

  private final long[] inodes = new long[PLACES];
  private final int[] users = new int[PLACES];
  private final long[] lastUse = new long[PLACES];

  /** When another node than the last user used the inode last. */
  private final long[] lastUseByOthers = new long[PLACES];

  private static int place(long inode) {
    return (int) inode & (PLACES - 1);
  }

  void note(long inode, int node, long now) {
    int place = place(inode);
    if (inodes[place] != inode) {
      inodes[place] = inode;
      lastUseByOthers[place] = Long.MIN_VALUE;
    } else if (users[place] != node) {
      lastUseByOthers[place] = lastUse[place];
    }
    users[place] = node;
    lastUse[place] = now;
  }

  /** Whether another node has used the inode at or after this time. */
  boolean isUsedByOthers(long inode, int node, long since) {
    int place = place(inode);
    long last = users[place] == node ? lastUseByOthers[place] : lastUse[place];
    return inodes[place] == inode && last >= since;
  }
}
