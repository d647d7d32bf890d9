package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.commands.DelegatedCommands;
import io.regionfs.metadata.state.commands.JournalBackupCommands;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;

/**
 * Old nodes acquired a directory with everything below it, and returned it with its files. A tree's
 * inodes are in the same order at every replica, each directory before what is in it.
 */
public final class LegacyTrees {
  /** A larger tree stays with the service. */
  public static final int MOST_INODES = 4_000;

  /** So the whole part fits into one call. */
  private static final int MOST_BYTES = 900 << 10;

  /** What an inode and its name take in a message, without their variable parts. */
  private static final int BYTES_PER_INODE = 170;

  private static final int BYTES_PER_XATTR = 16;

  private final Inodes inodes;
  private final Delegations delegations;

  public LegacyTrees(Inodes inodes) {
    this.inodes = inodes;
    this.delegations = inodes.delegations();
  }

  /** The reply names no directory if the tree cannot be delegated. */
  public Reply acquire(Acquire acquire, boolean living, long now) {
    List<Long> tree =
        living
                && inodes.find(acquire.getDirectory()) instanceof Directory top
                && !DelegatedCommands.isRoot(top)
            ? delegableTo(acquire, top, false).stream().map(inode -> inode.id).toList()
            : List.of();
    JournalEpoch holder =
        JournalEpoch.newBuilder()
            .setNode(acquire.getNode())
            .setJournal(acquire.getJournal())
            .build();
    if (tree.isEmpty() || !delegations.add(tree, holder)) {
      return Reply.newBuilder().setAcquired(Acquired.getDefaultInstance()).build();
    }
    tree.forEach(inodes::noteChanged);
    return Reply.newBuilder()
        .setAcquired(Acquired.newBuilder().setDirectory(acquire.getDirectory()).setTime(now))
        .build();
  }

  /** The parts of a directory that the node has already, if it can get the whole. */
  List<Long> heldWithin(Acquire acquire) {
    return inodes.find(acquire.getDirectory()) instanceof Directory top
        ? delegableTo(acquire, top, true).stream()
            .filter(inode -> inode.isDirectory() && delegations.isDelegated(inode.id))
            .map(inode -> inode.id)
            .toList()
        : List.of();
  }

  /**
   * Returns the tree, or nothing if it is too large or if the service has to know what happens
   * there: another node has a file open, a file has locks or further names or ends with a process,
   * or only its home knows its size, or it is striped or may be evicted. Files with backups need a
   * node that replicates its journal.
   *
   * @param orHeld whether parts of it may be delegated to the node already
   */
  private List<Inode> delegableTo(Acquire acquire, Directory top, boolean orHeld) {
    int node = acquire.getNode();
    Predicate<Inode> delegable =
        inode ->
            (orHeld && inodes.delegations().holder(inode.id) == node)
                || (isDelegable(node, inode)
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
      return List.of();
    }
    while (!next.isEmpty()) {
      if (!next.remove().visitAfter(0, collects)) {
        return List.of();
      }
    }
    return List.copyOf(all);
  }

  private static int variableBytes(Inode inode) {
    Xattrs xattrs = inode.xattrs;
    int ofXattrs =
        xattrs == null ? 0 : xattrs.totalBytes() + xattrs.names().size() * BYTES_PER_XATTR;
    return inode.target().size() + ofXattrs;
  }

  private boolean isDelegable(int node, Inode inode) {
    return DelegatedCommands.isFreeFor(node, inodes, inode)
        && (inode instanceof Directory directory
            ? !EvictionRule.of(inodes, directory).applies()
            : inode.links == 1);
  }

  /** The directory with everything below it. */
  public List<Inode> whole(Directory top) {
    List<Inode> all = new ArrayList<>();
    all.add(top);
    for (int i = 0; i < all.size(); i++) {
      if (all.get(i) instanceof Directory directory) {
        directory.visitAfter(0, entry -> all.add(inodes.of(entry)));
      }
    }
    return all;
  }

  void returnOfEarlierRun(Delegated batch) {
    for (long inode : batch.getReturnedList()) {
      if (delegations.holder(inode) == batch.getNode()) {
        if (batch.getUnused()) {
          whole(topOf(inode)).forEach(one -> delegations.remove(one.id));
        }
        returned(inode);
      }
    }
  }

  /** Frees a directory with the files that have their names in it. */
  void returned(long inode) {
    delegations.remove(inode);
    if (inodes.find(inode) instanceof Directory directory) {
      directory.visitAfter(
          0,
          entry -> {
            if (delegations.isDelegated(entry.inode) && !inodes.of(entry).isDirectory()) {
              delegations.remove(entry.inode);
            }
            return true;
          });
    }
  }

  /** The highest delegated directory above an inode. */
  private Directory topOf(long inode) {
    long found = inodes.find(inode) instanceof Directory ? inode : directoryOf(inode);
    Directory top = inodes.directory(found);
    while (delegations.isDelegated(top.parent) && !delegations.isHeldSingly(top.parent)) {
      top = inodes.directory(top.parent);
    }
    return top;
  }

  /** The delegated directory that has a name of this file. */
  private long directoryOf(long file) {
    return delegations
        .of(delegations.holder(file))
        .filter(id ->
            inodes.find(id) instanceof Directory directory
                && !directory.visitAfter(0, entry -> entry.inode != file))
        .findFirst()
        .orElseThrow(() -> new RefusedException(Errno.ENOENT, "a file without a name"));
  }
}
