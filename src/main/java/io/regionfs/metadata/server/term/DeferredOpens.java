package io.regionfs.metadata.server.term;

import io.regionfs.proto.Close;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Opens and closes of read-only files that were answered while the log had no room. So files can be
 * read although the log is full. Opens on behalf of nodes wait here too. These operations enter the
 * log before the next command that it accepts, so a file is not removed while a node reads it. The
 * list is lost when the leader's term ends; then a file may be removed while it is read, unless it
 * is open under a lease.
 */
final class DeferredOpens {
  /** If so many operations are deferred, no more files are opened. */
  private static final int MOST = 100_000;

  /**
   * Only the last operation for each node and inode: an open or close gives the complete state of
   * both.
   */
  private final Map<Reader, Operation> deferred = new LinkedHashMap<>();

  private static final int MOST_IN_A_COMMAND = 1_000;

  private record Reader(long inode, int node) {}

  /** Whether the operation may be deferred: it neither begins nor ends a write session. */
  static boolean covers(Operation operation) {
    return switch (operation.getOperationCase()) {
      case OPEN -> !operation.getOpen().getWrite();
      case CLOSE, CLOSE_FILES ->
          closes(operation).stream().noneMatch(close -> close.getWrite() || close.hasSettled());
      default -> false;
    };
  }

  /** The closes of an operation that closes one file or several. */
  static List<Close> closes(Operation operation) {
    return operation.hasClose()
        ? List.of(operation.getClose())
        : operation.getCloseFiles().getClosesList();
  }

  /** Adds the operation. False if too many are deferred already. */
  boolean owe(Operation operation) {
    if (operation.hasOpen()) {
      return owe(
          new Reader(operation.getOpen().getInode(), operation.getOpen().getNode()), operation);
    }
    boolean all = true;
    for (Close close : closes(operation)) {
      all &=
          owe(
              new Reader(close.getInode(), close.getNode()),
              Operation.newBuilder().setClose(close).build());
    }
    return all;
  }

  /** Adds an open that cannot be refused, because the node has the file open already. */
  void oweAnyway(Operation open) {
    deferred.put(new Reader(open.getOpen().getInode(), open.getOpen().getNode()), open);
  }

  private boolean owe(Reader reader, Operation operation) {
    if (deferred.size() >= MOST && !deferred.containsKey(reader)) {
      return false;
    }
    deferred.put(reader, operation);
    return true;
  }

  /**
   * The deferred operations in the order in which they were added. The caller removes those that
   * have entered the log.
   */
  Iterator<Operation> all() {
    return deferred.values().iterator();
  }

  /** All that is deferred, if it is so few opens that a command can carry them; otherwise none. */
  List<Open> ifFewOpens() {
    return !deferred.isEmpty()
            && deferred.size() <= MOST_IN_A_COMMAND
            && deferred.values().stream().allMatch(Operation::hasOpen)
        ? deferred.values().stream().map(Operation::getOpen).toList()
        : List.of();
  }

  void clear() {
    deferred.clear();
  }
}
