package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.proto.Operation;

/** Which commands make a namespace larger, and so are refused while the heap is full. */
public final class HeapNeeds {
  /** About what an inode, a name, an attribute or a lock takes, without its bytes. */
  private static final long OBJECT_BYTES = 200;

  private HeapNeeds() {}

  /** About how many bytes of heap the command adds; 0 if the state cannot go on growing by it. */
  public static long of(CommandDescription command) {
    Operation operation = command.operation();
    return switch (operation.getOperationCase()) {
      case CHANGE_CACHE ->
          operation.getChangeCache().getEntriesList().stream()
              .filter(entry -> entry.getReplaces() == 0)
              .mapToLong(entry -> 2 * OBJECT_BYTES + entry.getSerializedSize())
              .sum();
      case DELEGATED ->
          operation.getDelegated().getCommandsList().stream()
              .mapToLong(one -> of(CommandDescription.of(one.getOperation())))
              .sum();
      default -> command.is(Trait.GROWS) ? OBJECT_BYTES + operation.getSerializedSize() : 0;
    };
  }
}
