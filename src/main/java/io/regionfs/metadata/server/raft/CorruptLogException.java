package io.regionfs.metadata.server.raft;

import java.io.IOException;
import java.nio.file.Path;

/**
 * The replica's files on disk are damaged. The replica must not continue with a part of them: it
 * would lose acknowledged commands, or vote twice.
 */
public final class CorruptLogException extends IOException {
  private static final String WAY_OUT =
      ". Restore it; or, if other replicas have the data: stop this one, remove it with 'regionfs meta remove',"
          + " and start it with an empty state directory under a new id. A single replica needs a"
          + " copy of its state directory from before the damage";

  /**
   * @param where the damaged file or directory
   */
  CorruptLogException(Path where, String damage) {
    super("damaged: " + where + ": " + damage + WAY_OUT);
  }
}
