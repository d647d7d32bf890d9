package io.regionfs.metadata.state;

import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.LockOwner;
import io.regionfs.metadata.state.records.LoggedLocks;
import io.regionfs.proto.EndLocks;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockState;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotLocks;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/** The locks of a {@link Tree} that three nodes have joined, with short names for commands. */
public final class LockTable {
  final Tree tree;
  private final Map<FileLock, Long> waited = new LinkedHashMap<>();

  public LockTable(Tree tree) {
    this.tree = tree;
    for (int node = 1; node <= 3; node++) {
      tree.join("n" + node, node);
    }
  }

  /** A file that all three have open. */
  public long file(String name) {
    long file = Tree.inode(tree.file(Tree.ROOT, name));
    for (int node = 1; node <= 3; node++) {
      tree.open(file, node, false);
    }
    return file;
  }

  public static FileLock.Builder message(
      long file, int node, long owner, LockKind kind, long first, long last) {
    return FileLock.newBuilder()
        .setInode(file)
        .setNode(node)
        .setOwner(owner)
        .setKind(kind)
        .setFirst(first)
        .setLast(last)
        .setPid(100 * node);
  }

  /** By fcntl. */
  public Reply lock(
      long file, int node, long owner, LockKind kind, long first, long last, long request) {
    return lock(message(file, node, owner, kind, first, last).setRequest(request));
  }

  public Reply lock(FileLock.Builder lock) {
    Reply reply = tree.run(Operation.newBuilder().setLock(lock));
    if (reply.getLock().getState() == LockState.LOCK_STATE_WAITING) {
      FileLock asked = lock.clone().clearRequest().build();
      // A new process repeats a request under another number.
      waited.put(asked, lock.getRequest());
    }
    return reply;
  }

  public Reply flock(long file, int node, long owner, LockKind kind, long request) {
    return lock(
        message(file, node, owner, kind, 0, Long.MAX_VALUE).setFlock(true).setRequest(request));
  }

  public LockState cancel(FileLock.Builder lock) {
    return tree.run(Operation.newBuilder().setCancelLock(lock)).getLock().getState();
  }

  public void end(long file, int node, long owner, boolean flock) {
    tree.run(
        Operation.newBuilder()
            .setEndLocks(
                EndLocks.newBuilder()
                    .setInode(file)
                    .setNode(node)
                    .setOwner(owner)
                    .setFlock(flock)));
  }

  /** The numbers of the waiting requests that were granted since the last call. */
  public List<Long> granted() {
    List<FileLock> granted = waited.keySet().stream().filter(this::isHeld).toList();
    return granted.stream().map(waited::remove).toList();
  }

  private boolean isHeld(FileLock wanted) {
    return of(tree.namespace, wanted.getInode()).getHeldList().stream()
        .filter(held ->
            LockOwner.of(held).equals(LockOwner.of(wanted)) && held.getKind() == wanted.getKind())
        .anyMatch(
            held -> held.getFirst() <= wanted.getFirst() && held.getLast() >= wanted.getLast());
  }

  /** The conflicting lock that begins lowest; empty if there is none. */
  public FileLock conflicting(FileLock.Builder lock) {
    return of(tree.namespace, lock.getInode()).getHeldList().stream()
        .filter(held -> LockOwner.conflict(held, lock.build()))
        .min(Comparator.comparingLong(FileLock::getFirst))
        .orElse(FileLock.getDefaultInstance());
  }

  /** The logged locks of an inode. */
  public static SnapshotLocks of(Namespace state, long id) {
    Inode inode = state.inodes().find(id);
    LoggedLocks locks = inode == null || inode.opens == null ? null : inode.opens.locks();
    return locks == null ? SnapshotLocks.getDefaultInstance() : locks.record(id);
  }

  /** The number of an inode's ranges and requests. */
  public static int count(Namespace state, long id) {
    return of(state, id).getHeldCount() + of(state, id).getWaitingCount();
  }

  public static int total(Namespace state) {
    return LongStream.rangeClosed(1, state.lastInode()).mapToInt(id -> count(state, id)).sum();
  }
}
