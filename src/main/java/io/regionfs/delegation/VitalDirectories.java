package io.regionfs.delegation;

import io.regionfs.metaserver.state.DelegatedNamespace;
import java.util.concurrent.TimeUnit;

/**
 * The root and directories that evict must not wait minutes for a lost holder. So their holder
 * keeps its journal at another host too, unless the cluster has none. That slows all its commands
 * down, so it has them only while it is busy there. A part of the {@link DelegationState}.
 */
final class VitalDirectories {
  private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int MOST_OTHER_COMMANDS = 200;

  private boolean alone;
  private long lastUse;
  private int otherCommands;

  void setAlone(boolean now) {
    alone = now;
  }

  /** How many backups the journal needs for their sake. */
  int backups(DelegatedNamespace names) {
    return !alone && names.holdsVital() ? 1 : 0;
  }

  /** The node has got one, or has changed something in one. */
  void onUse(long now) {
    lastUse = now;
    otherCommands = 0;
  }

  void onOtherCommand() {
    otherCommands++;
  }

  boolean areToBeReturned(DelegatedNamespace names, long now) {
    return backups(names) > 0
        && (otherCommands > MOST_OTHER_COMMANDS || now - lastUse > REST_NANOS);
  }
}
