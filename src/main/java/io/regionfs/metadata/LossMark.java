package io.regionfs.metadata;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.FsException;
import java.util.Arrays;

/**
 * The mark of a file that has lost stores.
 *
 * @param text as it is stored
 */
public record LossMark(String text) {
  /** Stores were discarded, because their host had lost the lock under which they were made. */
  public static final LossMark LOCK_LOST = new LossMark("LOCK_LOST");

  /** For bytes that a program has written, and that the file could not take. */
  public static LossMark of(FsException refusal) {
    return new LossMark((refusal.isLackOfRoom() ? refusal.errno() : Errno.EIO).name());
  }

  /** Whether a host was lost that had mapped the file. It may not have stored anything. */
  public boolean isOfLostHost() {
    return text.startsWith(FileHealth.HOST_LOST_MARK);
  }

  /**
   * Whether reads and releases of the file fail. They do not after the loss of a host or of its
   * lock: the file is then as a program's crash leaves it, and the other hosts take over.
   */
  public boolean blocksFile() {
    return !isOfLostHost() && !equals(LOCK_LOST);
  }

  /** The error of a sync or a release. */
  public Errno errno() {
    return Arrays.stream(Errno.values())
        .filter(errno -> errno.name().equals(text))
        .findAny()
        .orElse(Errno.EIO);
  }
}
