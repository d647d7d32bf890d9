package io.regionfs.metadata.delegation;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import java.util.List;

/**
 * In which directories inodes were found last: a command that changes a file does not name its
 * directory. Safe for use by many threads without a lock. If two of them write the same place at
 * once, an answer may be wrong; then the node asks the service for another directory than it
 * should.
 */
final class KnownParents {
  private static final int PLACES = 1 << 16;

  private final long[] inodes = new long[PLACES];
  private final long[] parents = new long[PLACES];

  private static int place(long inode) {
    return (int) inode & (PLACES - 1); // numbers that belong together are close to each other
  }

  void found(long directory, long inode) {
    int place = place(inode);
    if (inodes[place] != inode || parents[place] != directory) {
      inodes[place] = inode;
      parents[place] = directory;
    }
  }

  /** The directories in which an operation changes something, as far as they are known. */
  List<Long> changedBy(CommandDescription command) {
    boolean changesSubject =
        command.is(Trait.DELEGABLE) && command.is(Trait.WRITES) && command.target() == null;
    return parentOf(changesSubject ? command.subject() : 0, command);
  }

  /** The directory of a file that an operation changes; if unknown, those of the changed names. */
  List<Long> parentOf(long inode, CommandDescription command) {
    long parent = inode != 0 && inodes[place(inode)] == inode ? parents[place(inode)] : 0;
    return parent == 0 ? command.directories() : List.of(parent);
  }
}
