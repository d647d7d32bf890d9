package io.regionfs.archive;

import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Opens the directories in which an archive's files are made, one below the other and never through
 * a symlink. So nothing is reached outside of the first. Keeps the nearest ones of the last file
 * open, because the next one is mostly beside it.
 */
final class Parents implements AutoCloseable {
  private static final int NEW_MODE = 0755;

  /** A tree may have more levels than a process has descriptors. */
  private static final int MOST_OPEN = 16;

  private final int root;

  /** The names that lead to the last directory. */
  private final List<String> path = new ArrayList<>();

  /** The descriptors of the last directories of {@link #path}; empty only if that is empty. */
  private final Deque<Integer> opened = new ArrayDeque<>();

  /**
   * @param root the directory; the caller closes it
   */
  Parents(int root) {
    this.root = root;
  }

  /**
   * The descriptor of the directory that a file is in. It is valid until the next call.
   *
   * @param names of the file, from the first directory on
   * @param make whether to make missing directories
   * @return null if one is missing
   * @throws SystemCallException ENOTDIR if one is a symlink or something else
   */
  @Nullable Integer of(List<String> names, boolean make) throws SystemCallException {
    int same = 0;
    while (same < path.size()
        && same < names.size() - 1
        && path.get(same).equals(names.get(same))) {
      same++;
    }
    closeAfter(same);
    for (String name : names.subList(path.size(), Math.max(0, names.size() - 1))) {
      int above = last();
      int flags = FilesAt.O_PATH | FilesAt.O_NOFOLLOW | LibC.O_DIRECTORY;
      if (FilesAt.statIfThere(above, name) == null) {
        if (!make) {
          return null;
        }
        FilesAt.makeDirectory(above, name, NEW_MODE);
      }
      opened.addLast(FilesAt.open(above, name, flags, 0));
      path.add(name);
      if (opened.size() > MOST_OPEN) {
        LibC.INSTANCE.close(opened.removeFirst());
      }
    }
    return last();
  }

  private int last() {
    return opened.isEmpty() ? root : opened.getLast();
  }

  /** Goes up to this depth, or to the first directory if the one at this depth is not open. */
  private void closeAfter(int count) {
    while (path.size() > count && !opened.isEmpty()) {
      LibC.INSTANCE.close(opened.removeLast());
      path.removeLast();
    }
    if (opened.isEmpty()) {
      path.clear();
    }
  }

  @Override
  public void close() {
    closeAfter(0);
  }
}
