package io.regionfs.metaserver;

import io.regionfs.meta.LockProtocol;
import io.regionfs.meta.ReadReports;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.HeapNeeds;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.HeapLimit;
import io.regionfs.proto.Close;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Decides which commands the leader takes while its disk or its heap is short of room. What is left
 * is kept for commands that nodes have acknowledged already, that end or free something, or without
 * which files could not be read.
 */
final class Admission {
  /** So many locks take little heap, and programs need them even to read or remove files. */
  private static final int FEW_LOCKS = 1000;

  private static final int MOST_LOCKS = 1_000_000;

  private final ReplicatedLog log;
  private final HeapLimit heap;
  private final Replica replica;

  Admission(ReplicatedLog log, HeapLimit heap, Replica replica) {
    this.log = log;
    this.heap = heap;
    this.replica = replica;
  }

  /** Whether new files are refused. Nodes must then not make any in delegated directories. */
  boolean isShort() {
    return heap.isFull() || !log.shortage().isEmpty();
  }

  /** Why the command is not taken; empty if it is. */
  String refusal(Operation operation) {
    String shortage = log.shortage();
    if (!shortage.isEmpty() && !mayUseReserve(operation)) {
      return shortage;
    }
    long bytes = HeapNeeds.of(operation);
    boolean taken =
        bytes == 0
            || heap.admits(bytes)
            || operation.hasDelegated()
            || (operation.hasLock() && replica.read(names -> names.locks().total()) < FEW_LOCKS);
    return taken ? "" : "at the metadata service, " + heap.refusal();
  }

  /** Null if there is room for a lock beside so many in its file, and in all files. */
  @Nullable Reply refusalOfLock(int inFile, int total) {
    if (inFile >= LockProtocol.MOST_PER_FILE || total >= MOST_LOCKS) {
      return FixedReplies.refusal(Errno.ENOLCK, "the file or the cluster has too many locks");
    }
    return total >= FEW_LOCKS && heap.isFull()
        ? FixedReplies.refusal(Errno.ENOSPC, "at the metadata service, " + heap.refusal())
        : null;
  }

  private boolean mayUseReserve(Operation operation) {
    if (ReadReports.isReport(operation)) {
      return false;
    }
    return switch (operation.getOperationCase()) {
      case DELEGATED, RESERVE_INODES, SALVAGE, END_LOCK_MARKS, RETURN_LOCK_RIGHT -> true;
      case REMOVE, EVICT, DROPPED, END_EXPORT, SETTLE, CANCEL_LOCK, END_LOCKS -> true;
      case LOCK -> operation.getLock().getKind() == LockKind.LOCK_KIND_UNLOCK;
      // Readers would use the reserve up. Their closes are deferred like their opens.
      case CLOSE, CLOSE_FILES ->
          !DeferredOpens.covers(operation)
              || DeferredOpens.closes(operation).stream().anyMatch(this::mayFree);
      case CHANGE_CACHE ->
          operation.getChangeCache().getEntriesList().stream()
              .allMatch(entry -> entry.getTypeValue() == 0); // removals
      case OPEN_SESSION, END_SESSIONS, ADD_NODE, EXPIRE_NODE, END_LAPSED_WRITES, FORGET_NODE ->
          true;
      case CHANGE_LAYOUT, TAKE_HOME, SET_COPIES -> true;
      case FOUND, ADD_REPLICA -> true; // each start of a replica repeats them
      default -> false;
    };
  }

  private boolean mayFree(Close close) {
    Query query = Query.newBuilder().setAttributesOf(close.getInode()).build();
    return replica.read(names -> names.query(query)).getAttributes().getLinks() == 0;
  }
}
