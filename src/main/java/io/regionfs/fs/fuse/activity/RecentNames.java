package io.regionfs.fs.fuse.activity;

import io.regionfs.base.model.BoundedMap;
import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The names under which the kernel has looked up inodes lately, to show the paths of a few of them.
 * Names may be missing, and may be out of date for as long as the kernel caches them. Safe for use
 * by many threads.
 */
public final class RecentNames {
  private static final int MOST = 2048;
  private static final int MOST_SHOWN = 256;
  private static final int MOST_PARTS = 64;
  private static final long ROOT = 1;
  private static final long SPREAD = 0x9E3779B97F4A7C15L; // 2^64 / golden ratio
  private static final byte[] ELSEWHERE = {'.', '.', '.'};

  /** Apart from files, because there are fewer and each is part of many paths. */
  private final AtomicReferenceArray<@Nullable Named> directories =
      new AtomicReferenceArray<>(MOST);

  private final AtomicReferenceArray<@Nullable Named> files = new AtomicReferenceArray<>(MOST);

  /** The same by their names, because a rename names no inode. */
  private final AtomicReferenceArray<@Nullable Named> byName = new AtomicReferenceArray<>(MOST);

  /** Paths that were asked for: a file may be in use for longer than its name is kept. */
  private final Map<Long, byte[]> shown = BoundedMap.lru(MOST_SHOWN);

  private static final class Named {
    private final long inode;
    private final boolean isDirectory;
    private final long parent;
    private final byte[] name;

    private Named(long inode, boolean isDirectory, long parent, byte[] name) {
      this.isDirectory = isDirectory;
      this.inode = inode;
      this.parent = parent;
      this.name = name;
    }
  }

  /**
   * @param name not copied
   */
  void found(long inode, boolean isDirectory, long parent, byte[] name) {
    Named named = new Named(inode, isDirectory, parent, name);
    (isDirectory ? directories : files).set(slot(inode), named);
    byName.set(slot(parent, name), named);
  }

  /**
   * A file that the rename has replaced keeps its name.
   *
   * @param exchange whether that file has got the old name instead
   */
  void renamed(long parent, byte[] name, long newParent, byte[] newName, boolean exchange) {
    Named moved = take(parent, name);
    Named other = take(newParent, newName);
    if (moved != null) {
      found(moved.inode, moved.isDirectory, newParent, newName);
    }
    if (other != null && exchange) {
      found(other.inode, other.isDirectory, parent, name);
    }
  }

  private @Nullable Named take(long parent, byte[] name) {
    int slot = slot(parent, name);
    Named named = byName.get(slot);
    return named != null
            && named.parent == parent
            && Arrays.equals(named.name, name)
            && byName.compareAndSet(slot, named, null)
        ? named
        : null;
  }

  private static int slot(long parent, byte[] name) {
    return slot(parent * SPREAD + Arrays.hashCode(name));
  }

  private static int slot(long inode) {
    return (int) ((inode * SPREAD) >>> 53);
  }

  /**
   * The path from the root of the mount, beginning with a slash. If a directory on the way is not
   * known, three dots stand for the beginning. Null if the name is not known.
   */
  public byte @Nullable [] path(long inode) {
    Named file = find(files, inode);
    if (file == null) {
      file = find(directories, inode);
    }
    synchronized (shown) {
      if (file == null) {
        return shown.get(inode);
      }
      byte[] path = path(file);
      byte[] known = shown.get(inode);
      if (known != null && path[0] != '/' && endsWith(known, file.name)) {
        return known;
      }
      shown.put(inode, path);
      return path;
    }
  }

  private static boolean endsWith(byte[] path, byte[] name) {
    int from = path.length - name.length;
    return from > 0 && Arrays.equals(path, from, path.length, name, 0, name.length);
  }

  private byte[] path(Named file) {
    Deque<byte[]> parts = new ArrayDeque<>();
    Named part = file;
    while (part != null && parts.size() < MOST_PARTS) {
      parts.addFirst(part.name);
      if (part.parent == ROOT) {
        return join(parts);
      }
      part = find(directories, part.parent);
    }
    ByteArrayOutputStream path = new ByteArrayOutputStream();
    path.writeBytes(ELSEWHERE);
    path.writeBytes(join(parts));
    return path.toByteArray();
  }

  private static byte[] join(Deque<byte[]> parts) {
    ByteArrayOutputStream path = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      path.write('/');
      path.writeBytes(part);
    }
    return path.toByteArray();
  }

  private static @Nullable Named find(AtomicReferenceArray<@Nullable Named> names, long inode) {
    Named found = names.get(slot(inode));
    return found != null && found.inode == inode ? found : null;
  }
}
