package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inodes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the paths of directories. It searches each parent once, however many of them are in it. */
public final class DirectoryPaths {
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private final Inodes inodes;

  /** The names of the directories that are needed, by inode number. */
  private final Map<Long, ByteString> names = new HashMap<>();

  public DirectoryPaths(Inodes inodes, List<Long> directories) {
    this.inodes = inodes;
    Map<Long, Set<Long>> wanted = new HashMap<>();
    for (long id : directories) {
      Directory directory = directory(id);
      while (directory != null
          && directory.parent != directory.id
          && wanted.computeIfAbsent(directory.parent, key -> new HashSet<>()).add(directory.id)) {
        directory = directory(directory.parent);
      }
    }
    wanted.forEach(this::findNames);
  }

  private void findNames(long parent, Set<Long> children) {
    Directory directory = directory(parent);
    if (directory != null) {
      directory.visitAfter(
          0,
          entry -> {
            if (children.remove(entry.inode)) {
              names.put(entry.inode, entry.name());
            }
            return !children.isEmpty();
          });
    }
  }

  private @Nullable Directory directory(long id) {
    return inodes.find(id) instanceof Directory directory ? directory : null;
  }

  /** The path from the root. Empty if the directory was removed and is still open. */
  public ByteString of(long id) {
    List<ByteString> parts = new ArrayList<>();
    Directory directory = directory(id);
    while (directory != null && directory.parent != directory.id) {
      ByteString name = names.get(directory.id);
      if (name == null) {
        return ByteString.EMPTY;
      }
      parts.add(0, SLASH.concat(name));
      directory = directory(directory.parent);
    }
    return parts.isEmpty() ? SLASH : ByteString.copyFrom(parts);
  }
}
