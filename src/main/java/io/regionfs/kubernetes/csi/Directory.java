package io.regionfs.kubernetes.csi;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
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
 * follows no symlink. Names are bytes, as in {@link AtSyscalls}.
 */
record Directory(int descriptor) implements AutoCloseable {
  private static final int FLAGS = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;

  /**
   * Deeper directories are moved up before they are emptied, so that stack and descriptors suffice.
   */
  private static final int MOST_DEPTH = 64;

  static Directory at(Path path) throws SystemCallException {
    return new Directory(AtSyscalls.open(AtSyscalls.AT_FDCWD, RawNames.of(path), FLAGS, 0));
  }

  /** Whether an open has failed because the name leads to no directory. */
  static boolean isMissing(SystemCallException failure) {
    return failure.errno() == Errno.ENOENT.code() || failure.errno() == Errno.ENOTDIR.code();
  }

  Directory open(String name) throws SystemCallException {
    return new Directory(AtSyscalls.open(descriptor, name, FLAGS, 0));
  }

  /** As {@link #open}; a missing directory is made, for root only. */
  Directory make(String name) throws SystemCallException {
    try {
      AtSyscalls.makeDirectory(descriptor, name, 0700);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EEXIST.code()) {
        throw e;
      }
    }
    return open(name);
  }

  boolean has(String name) throws SystemCallException {
    return AtSyscalls.statIfThere(descriptor, name) != null;
  }

  List<String> names() throws SystemCallException {
    return entries().stream().map(AtSyscalls.Entry::name).toList();
  }

  private List<AtSyscalls.Entry> entries() throws SystemCallException {
    try (Directory fromStart = open(".")) {
      return AtSyscalls.list(fromStart.descriptor);
    }
  }

  FileStat stat() throws SystemCallException {
    return AtSyscalls.stat(descriptor, "");
  }

  /** Waits until the metadata service knows the directory as it is now, and returns its inode. */
  long commit() throws IOException {
    try (FileChannel channel = FileChannel.open(Path.of("/proc/self/fd/" + descriptor))) {
      channel.force(true);
    }
    return stat().inode();
  }

  @Nullable String attribute(String name) throws SystemCallException {
    byte[] value = AtSyscalls.xattr(descriptor, ".", name);
    return value == null ? null : new String(value, StandardCharsets.UTF_8);
  }

  void setAttribute(String name, String value) throws SystemCallException {
    AtSyscalls.setXattr(descriptor, ".", name, value.getBytes(StandardCharsets.UTF_8));
  }

  void setMode(int mode) throws SystemCallException {
    AtSyscalls.setMode(descriptor, ".", mode);
  }

  void removeEmpty(String name) throws SystemCallException {
    AtSyscalls.remove(descriptor, name, true);
  }

  /** Removes everything below this directory. */
  void clear() throws SystemCallException {
    do {
      clear(this, 0);
    } while (!entries().isEmpty());
  }

  private void clear(Directory top, int depth) throws SystemCallException {
    for (AtSyscalls.Entry entry : entries()) {
      try {
        remove(entry, top, depth);
      } catch (SystemCallException e) {
        if (e.errno() != Errno.ENOENT.code()) { // else it was evicted meanwhile
          throw e;
        }
      }
    }
  }

  private void remove(AtSyscalls.Entry entry, Directory top, int depth) throws SystemCallException {
    if (entry.type() != FileStat.DIRECTORY) {
      AtSyscalls.remove(descriptor, entry.name(), false);
    } else if (depth == MOST_DEPTH) {
      AtSyscalls.rename(
          descriptor, entry.name(), top.descriptor, UUID.randomUUID().toString(), false);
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
