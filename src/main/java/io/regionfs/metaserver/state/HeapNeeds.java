package io.regionfs.metaserver.state;

import io.regionfs.proto.LockKind;
import io.regionfs.proto.Operation;

/** Which commands make a namespace larger, and so are refused while the heap is full. */
public final class HeapNeeds {
  /** About what an inode, a name, an attribute or a lock takes, without its bytes. */
  private static final long OBJECT_BYTES = 200;

  private HeapNeeds() {}

  /** About how many bytes of heap the command adds; 0 if the state cannot go on growing by it. */
  public static long of(Operation operation) {
    return switch (operation.getOperationCase()) {
      case CREATE, LINK, SET_XATTR, ACQUIRE_INODES -> ofOne(operation);
      case CHANGE_CACHE ->
          operation.getChangeCache().getEntriesList().stream()
              .filter(entry -> entry.getReplaces() == 0)
              .mapToLong(entry -> 2 * OBJECT_BYTES + entry.getSerializedSize())
              .sum();
      case LOCK ->
          operation.getLock().getKind() == LockKind.LOCK_KIND_UNLOCK ? 0 : ofOne(operation);
      case DELEGATED ->
          operation.getDelegated().getCommandsList().stream()
              .mapToLong(command -> of(command.getOperation()))
              .sum();
      default -> 0;
    };
  }

  private static long ofOne(Operation operation) {
    return OBJECT_BYTES + operation.getSerializedSize();
  }
}
