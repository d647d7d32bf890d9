package io.regionfs.meta;

import io.regionfs.model.RequestProgress;
import io.regionfs.model.RequestProgress.Change;
import io.regionfs.proto.Operation;

/** Tells the command that a program's request is made for from those that only accompany it. */
public final class CommandProgress {
  private CommandProgress() {}

  /** Where the calling thread notes how far this command has come. */
  public static RequestProgress of(Operation operation) {
    return RequestProgress.of(
        switch (operation.getOperationCase()) {
          case CREATE -> Change.CREATE;
          case LINK -> Change.LINK;
          case REMOVE -> Change.REMOVE;
          case RENAME -> Change.RENAME;
          case SET_XATTR -> Change.SET_XATTR;
          case REMOVE_XATTR -> Change.REMOVE_XATTR;
          default -> null;
        });
  }
}
