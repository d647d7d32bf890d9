package io.regionfs.memory.server;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import java.util.function.Supplier;

/** Carries out the calls of an operator's commands. Failures are {@link FsException}. */
record AdminCalls(LentMemory memory, Supplier<Replicator> replication) {
  private static final int MOST_REMAINING = 1000;

  static boolean answers(HomeCall call) {
    return switch (call.getCallCase()) {
      case DESCRIBE, CHECK_ALLOWANCES, CHECK_COPIES, TAKE_NO_FILES, TAKE_OVER -> true;
      default -> false;
    };
  }

  Reply answer(HomeCall call) {
    InodeId inode = new InodeId(call.getInode());
    return switch (call.getCallCase()) {
      case DESCRIBE -> HomeReplies.report(memory.find(inode), memory.generation());
      case CHECK_ALLOWANCES ->
          HomeReplies.checked(memory.checkAllowances(call.getCheckAllowances().getRepair()));
      case CHECK_COPIES ->
          HomeReplies.compared(replication.get().compare(inode, call.getCheckCopies()));
      case TAKE_NO_FILES -> {
        memory.takeNoFiles(call.getTakeNoFiles());
        yield HomeReplies.remaining(memory.someFiles(MOST_REMAINING));
      }
      case TAKE_OVER ->
          HomeReplies.takingOver(
              replication.get().migrations().takeOver(inode, call.getTakeOver()));
      default -> throw new IllegalArgumentException(call.getCallCase().name());
    };
  }
}
