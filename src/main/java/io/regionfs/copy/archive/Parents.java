package io.regionfs.copy.archive;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Opens the directories in which a copy makes its files, one below the other and never through a
 * symlink. So nothing is reached outside of the first. Keeps the nearest ones of the last file
 * open, because the next one is mostly beside it.
 */
final class Parents implements AutoCloseable {
  private static final int NEW_MODE = 0755;
  private static final int PRIVATE = 0700;

  /** A tree may have more levels than a process has descriptors. */
  private static final int MOST_OPEN = 16;

  private final int root;
  private final boolean isShared;

  /** The names that lead to the last directory. */
  private final List<String> path = new ArrayList<>();

  /** The descriptors of the last directories of {@link #path}; empty only if that is empty. */
  private final Deque<Integer> opened = new ArrayDeque<>();

  /**
   * @param root the directory; the caller closes it
   */
  Parents(int root) {
    this(root, false);
  }

  /**
   * @param isShared whether other hosts copy into the tree too. A fresh look at each directory then
   *     makes NFS forget the entries that they have replaced. New directories are private, because
   *     they get their own modes only when all hosts have finished
   */
  Parents(int root, boolean isShared) {
    this.root = root;
    this.isShared = isShared;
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
      int flags = AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW | LibC.O_DIRECTORY;
      if (!exists(above, name)) {
        if (!make) {
          return null;
        }
        makeIfMissing(above, name, isShared ? PRIVATE : NEW_MODE);
      }
      opened.addLast(AtSyscalls.open(above, name, flags, 0));
      path.add(name);
      if (opened.size() > MOST_OPEN) {
        LibC.INSTANCE.close(opened.removeFirst());
      }
    }
    return last();
  }

  private boolean exists(int directory, String name) throws SystemCallException {
    try {
      var _ = AtSyscalls.stat(directory, name, isShared);
      return true;
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()) {
        throw e;
      }
      return false;
    }
  }

  private static void makeIfMissing(int directory, String name, int mode)
      throws SystemCallException {
    try {
      AtSyscalls.makeDirectory(directory, name, mode);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EEXIST.code()) { // else another worker was faster
        throw e;
      }
    }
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
