package io.regionfs.metaserver.state;

import io.regionfs.proto.Acquire;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A directory with everything below it, as {@link Acquire} in older logs delegates it. The inodes
 * are in an order that is the same at every replica, each directory before what is in it.
 */
final class DirectoryTree {
  /** A larger tree stays with the service. */
  static final int MOST_INODES = 4_000;

  /** So the whole part fits into one call. */
  private static final int MOST_BYTES = 900 << 10;

  /** What an inode and its name take in a message, without their variable parts. */
  private static final int BYTES_PER_INODE = 170;

  private static final int BYTES_PER_XATTR = 16;

  private final List<Inode> all;

  private DirectoryTree(List<Inode> all) {
    this.all = all;
  }

  /**
   * Returns the tree, or null if it is too large or if the service has to know what happens there:
   * another node has a file open, a file has locks or further names or ends with a process, or only
   * its home knows its size, or it is striped or may be evicted. Files with backups need a node
   * that replicates its journal.
   *
   * @param orHeld whether parts of it may be delegated to the node already
   */
  static @Nullable DirectoryTree delegableTo(
      Acquire acquire, Inodes inodes, Directory top, boolean orHeld) {
    int node = acquire.getNode();
    Predicate<Inode> delegable =
        inode ->
            (orHeld && inodes.delegations().holder(inode.id) == node)
                || (isDelegable(node, inodes, inode)
                    && (acquire.getTakesAllowances() || !inodes.quotas().coverAny(inode))
                    && (acquire.getKnowsSeals() || !Seals.concern(inode))
                    && (acquire.getReplicatesJournal() || !JournalBackupCommands.concern(inode)));
    List<Inode> all = new ArrayList<>();
    Deque<Directory> next = new ArrayDeque<>();
    next.add(top);
    all.add(top);
    int[] bytes = {BYTES_PER_INODE};
    Predicate<Entry> collects =
        entry -> {
          Inode inode = inodes.of(entry);
          bytes[0] += BYTES_PER_INODE + entry.name().size() + variableBytes(inode);
          if (inode instanceof Directory directory) {
            next.add(directory);
          }
          return all.add(inode)
              && all.size() <= MOST_INODES
              && bytes[0] <= MOST_BYTES
              && delegable.test(inode);
        };
    if (!delegable.test(top)) {
      return null;
    }
    while (!next.isEmpty()) {
      if (!next.remove().visitAfter(0, collects)) {
        return null;
      }
    }
    return new DirectoryTree(all);
  }

  private static int variableBytes(Inode inode) {
    Xattrs xattrs = inode.xattrs;
    int ofXattrs =
        xattrs == null ? 0 : xattrs.totalBytes() + xattrs.names().size() * BYTES_PER_XATTR;
    return inode.target().size() + ofXattrs;
  }

  private static boolean isDelegable(int node, Inodes inodes, Inode inode) {
    return DelegatedCommands.isFreeFor(node, inodes, inode)
        && (inode instanceof Directory directory
            ? !EvictionRule.of(inodes, directory).applies()
            : inode.links == 1);
  }

  /** The directory with everything below it. */
  static DirectoryTree whole(Inodes inodes, Directory top) {
    List<Inode> all = new ArrayList<>();
    all.add(top);
    for (int i = 0; i < all.size(); i++) {
      if (all.get(i) instanceof Directory directory) {
        directory.visitAfter(0, entry -> all.add(inodes.of(entry)));
      }
    }
    return new DirectoryTree(all);
  }

  List<Long> numbers() {
    return all.stream().map(inode -> inode.id).toList();
  }

  List<Long> directories() {
    return all.stream().filter(Inode::isDirectory).map(inode -> inode.id).toList();
  }
}
