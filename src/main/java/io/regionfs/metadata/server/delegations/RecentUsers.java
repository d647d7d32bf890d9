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

  /** How often the user has changed since the inode's last rest, up to 2. */
  private final byte[] turns = new byte[PLACES];

  /** The uses by the last user, since another node's or since a rest. */
  private final byte[] inARow = new byte[PLACES];

  private final long restNanos;

  /**
   * @param restNanos so long without a use is a rest
   */
  RecentUsers(long restNanos) {
    this.restNanos = restNanos;
  }

  private static int place(long inode) {
    return (int) inode & (PLACES - 1);
  }

  void note(long inode, int node, long now) {
    int place = place(inode);
    countTurn(place, inodes[place] != inode || now - lastUse[place] > restNanos, node);
    if (inodes[place] != inode) {
      inodes[place] = inode;
      lastUseByOthers[place] = Long.MIN_VALUE;
    } else if (users[place] != node) {
      lastUseByOthers[place] = lastUse[place];
    }
    users[place] = node;
    lastUse[place] = now;
  }

  private void countTurn(int place, boolean hasRested, int node) {
    if (hasRested || users[place] != node) {
      turns[place] = (byte) (hasRested ? 0 : Math.min(2, turns[place] + 1));
      inARow[place] = 0;
    }
    inARow[place] = (byte) Math.min(Byte.MAX_VALUE, inARow[place] + 1);
  }

  /**
   * How often in a row the node has used the inode, if it has taken over from at most one other
   * node, and none has followed. Otherwise 0.
   */
  int usesSinceTakeOver(long inode, int node) {
    int place = place(inode);
    return inodes[place] == inode && users[place] == node && turns[place] <= 1 ? inARow[place] : 0;
  }

  /** Whether another node has used the inode at or after this time. */
  boolean isUsedByOthers(long inode, int node, long since) {
    int place = place(inode);
    long last = users[place] == node ? lastUseByOthers[place] : lastUse[place];
    return inodes[place] == inode && last >= since;
  }
}
