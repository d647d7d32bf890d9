package io.regionfs.memory.words;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.WordCondition;
import java.time.Instant;

/**
 * A program of this host that waits for a word.
 *
 * @param pid of its process; 0 if the mount does not see it
 * @param atLeast whether it waits for the word to reach the {@link #operand}, unsigned; otherwise,
 *     to differ from it
 * @param party whether it is known to wait at a barrier
 */
public record WordWaiter(
    InodeId inode,
    long offset,
    int pid,
    Instant since,
    boolean atLeast,
    WordCondition until,
    boolean party) {
  public long operand() {
    return atLeast ? until.high() + 1 : until.low();
  }
}
