package io.regionfs.kubernetes.csi;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.FilesAt;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.NativeText;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * An open directory. Pods may change its contents at any moment, so each step takes one name and
 * follows no symlink. Names are bytes, as in {@link FilesAt}.
 */
record Directory(int descriptor) implements AutoCloseable {
  private static final int FLAGS = LibC.O_RDONLY | LibC.O_DIRECTORY | FilesAt.O_NOFOLLOW;

  /**
   * Deeper directories are moved up before they are emptied, so that stack and descriptors suffice.
   */
  private static final int MOST_DEPTH = 64;

  static Directory at(Path path) throws SystemCallException {
    return new Directory(FilesAt.open(FilesAt.AT_FDCWD, NativeText.of(path), FLAGS, 0));
  }

  /** Whether an open has failed because the name leads to no directory. */
  static boolean isMissing(SystemCallException failure) {
    return failure.errno() == Errno.ENOENT.code() || failure.errno() == Errno.ENOTDIR.code();
  }

  Directory open(String name) throws SystemCallException {
    return new Directory(FilesAt.open(descriptor, name, FLAGS, 0));
  }

  /** As {@link #open}; a missing directory is made, for root only. */
  Directory make(String name) throws SystemCallException {
    try {
      FilesAt.makeDirectory(descriptor, name, 0700);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EEXIST.code()) {
        throw e;
      }
    }
    return open(name);
  }

  boolean has(String name) throws SystemCallException {
    return FilesAt.statIfThere(descriptor, name) != null;
  }

  List<String> names() throws SystemCallException {
    return entries().stream().map(FilesAt.Entry::name).toList();
  }

  private List<FilesAt.Entry> entries() throws SystemCallException {
    try (Directory fromStart = open(".")) {
      return FilesAt.list(fromStart.descriptor);
    }
  }

  FileStat stat() throws SystemCallException {
    return FilesAt.stat(descriptor, "");
  }

  /** Waits until the metadata service knows the directory as it is now, and returns its inode. */
  long commit() throws IOException {
    try (FileChannel channel = FileChannel.open(Path.of("/proc/self/fd/" + descriptor))) {
      channel.force(true);
    }
    return stat().inode();
  }

  @Nullable String attribute(String name) throws SystemCallException {
    byte[] value = FilesAt.xattr(descriptor, ".", name);
    return value == null ? null : new String(value, StandardCharsets.UTF_8);
  }

  void setAttribute(String name, String value) throws SystemCallException {
    FilesAt.setXattr(descriptor, ".", name, value.getBytes(StandardCharsets.UTF_8));
  }

  void setMode(int mode) throws SystemCallException {
    FilesAt.setMode(descriptor, ".", mode);
  }

  void removeEmpty(String name) throws SystemCallException {
    FilesAt.remove(descriptor, name, true);
  }

  /** Removes everything below this directory. */
  void clear() throws SystemCallException {
    do {
      clear(this, 0);
    } while (!entries().isEmpty());
  }

  private void clear(Directory top, int depth) throws SystemCallException {
    for (FilesAt.Entry entry : entries()) {
      try {
        remove(entry, top, depth);
      } catch (SystemCallException e) {
        if (e.errno() != Errno.ENOENT.code()) { // else it was evicted meanwhile
          throw e;
        }
      }
    }
  }

  private void remove(FilesAt.Entry entry, Directory top, int depth) throws SystemCallException {
    if (entry.type() != FileStat.DIRECTORY) {
      FilesAt.remove(descriptor, entry.name(), false);
    } else if (depth == MOST_DEPTH) {
      FilesAt.rename(descriptor, entry.name(), top.descriptor, UUID.randomUUID().toString(), false);
    } else {
      try (Directory below = open(entry.name())) {
        below.clear(top, depth + 1);
      }
      removeEmpty(entry.name());
    }
  }

  @Override
  public void close() {
    LibC.INSTANCE.close(descriptor);
  }
}
