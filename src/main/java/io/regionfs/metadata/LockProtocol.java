package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import java.time.Duration;

/** What nodes and the leader have to agree on about locks. */
public final class LockProtocol {
  /** Of ranges and requests in one file. Each request goes through all of them. */
  public static final int MOST_PER_FILE = 4_096;

  /** A node stays alone with unused locks for one to two such periods. */
  public static final Duration UNUSED = Duration.ofSeconds(10);

  private LockProtocol() {}

  /** Differs for each process of a node, and after each lease that the process has lost. */
  public static long membership(AddNode node) {
    return node.getIncarnation() + node.getLostLeases();
  }

  public static FileLock.Builder message(InodeId file, int node, Lock lock) {
    return FileLock.newBuilder()
        .setInode(file.value())
        .setNode(node)
        .setOwner(lock.owner())
        .setFlock(lock.flock())
        .setKind(lock.exclusive() ? LockKind.LOCK_KIND_EXCLUSIVE : LockKind.LOCK_KIND_SHARED)
        .setFirst(lock.first())
        .setLast(lock.last())
        .setPid(lock.pid());
  }

  /**
   * @param self only its locks show their processes
   */
  public static Lock lock(FileLock message, int self) {
    return new Lock(
        message.getOwner(),
        message.getFlock(),
        message.getKind() == LockKind.LOCK_KIND_EXCLUSIVE,
        message.getFirst(),
        message.getLast(),
        message.getNode() == self ? message.getPid() : 0);
  }
}
