package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchEvent;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The entries of a directory at one moment, to find out what has changed since. */
record DirectorySnapshot(Map<Name, Entry> entries) {
  /** What changes when an inode changes. */
  record Entry(InodeId inode, long size, Instant mtime, Instant ctime) {}

  /** Takes one change. */
  interface Changes {
    void changed(WatchEvent.Kind<?> kind, Name name);
  }

  /**
   * Lists the directory. ENOENT if it was removed.
   *
   * @param withAttributes whether the inodes matter too
   */
  static DirectorySnapshot of(FileSystem fileSystem, InodeId directory, boolean withAttributes) {
    Map<Name, Entry> entries = new HashMap<>();
    for (Listed listed : list(fileSystem, directory)) {
      Entry entry = new Entry(listed.inode, 0, Instant.EPOCH, Instant.EPOCH);
      if (withAttributes) {
        try {
          Attributes inode = fileSystem.lookup(directory, listed.name);
          entry = new Entry(inode.inode(), inode.size(), inode.mtime(), inode.ctime());
        } catch (FsException e) {
          if (e.errno() == Errno.ENOENT) {
            continue; // removed meanwhile
          }
          throw e;
        }
      }
      entries.put(listed.name, entry);
    }
    return new DirectorySnapshot(entries);
  }

  private record Listed(Name name, InodeId inode) {}

  private static List<Listed> list(FileSystem fileSystem, InodeId directory) {
    List<Listed> all = new ArrayList<>();
    try (OpenDirectory open = fileSystem.openDirectory(directory)) {
      open.list(2, (name, inode, type, cookie) -> all.add(new Listed(Name.of(name), inode)));
    }
    return all;
  }

  /** As on Linux, a name that another file was moved to is a new one. */
  void compare(DirectorySnapshot earlier, Changes changes) {
    earlier.entries.forEach((name, before) -> {
      Entry now = entries.get(name);
      if (now == null) {
        changes.changed(StandardWatchEventKinds.ENTRY_DELETE, name);
      }
    });
    entries.forEach((name, now) -> {
      Entry before = earlier.entries.get(name);
      if (before == null || !before.inode.equals(now.inode)) {
        changes.changed(StandardWatchEventKinds.ENTRY_CREATE, name);
      } else if (!before.equals(now)) {
        changes.changed(StandardWatchEventKinds.ENTRY_MODIFY, name);
      }
    });
  }
}
