package io.regionfs.metaserver.state;

import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.Operation;
import java.util.function.LongPredicate;

/**
 * The commands that mean nothing once their node's lease has ended: locks, closes and opens for
 * reading. They need not survive their host.
 */
public final class LeaseBound {
  private LeaseBound() {}

  public static boolean is(Operation operation) {
    return switch (operation.getOperationCase()) {
      case OPEN -> !operation.getOpen().getWrite();
      case CLOSE, CLOSE_FILES, ADD_LOCK_MARK, LOCK, CANCEL_LOCK, END_LOCKS -> true;
      default -> false;
    };
  }

  /** What is left of such a command that names a freed inode: the closes of other files. */
  static Operation without(Operation operation, LongPredicate freed) {
    CloseFiles.Builder rest = CloseFiles.newBuilder();
    for (Close close : operation.getCloseFiles().getClosesList()) {
      if (!freed.test(close.getInode())) {
        rest.addCloses(close);
      }
    }
    return Operation.newBuilder().setCloseFiles(rest).build();
  }
}
