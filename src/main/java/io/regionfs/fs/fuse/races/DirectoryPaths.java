package io.regionfs.fs.fuse.races;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.fuse.protocol.NodeIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Finds the names by which this node can walk to a directory of its own mount. Thread-safe. */
public record DirectoryPaths(FileSystem fileSystem, KernelDirectories directories) {

  /**
   * Empty also if another host has moved a directory on the way. A walk to its old name would
   * detach mounts and working directories.
   */
  public Optional<List<Name>> fromRoot(InodeId nodeId) {
    return fromRoot(nodeId, List.of());
  }

  /** The same for a name in a directory, which need not exist. */
  Optional<List<Name>> fromRoot(KernelDirectories.Place place) {
    return fromRoot(place.parent(), List.of(place.name()));
  }

  private Optional<List<Name>> fromRoot(InodeId nodeId, List<Name> below) {
    List<Name> path = new ArrayList<>(below);
    for (InodeId at = nodeId; !at.equals(InodeId.ROOT); ) {
      KernelDirectories.Link link = directories.linkOf(at);
      Name name = link == null ? null : currentName(link, NodeIds.inode(at));
      if (link == null || name == null || path.size() == KernelDirectories.MOST_ANCESTORS) {
        return Optional.empty();
      }
      path.add(0, name);
      at = link.parent();
    }
    return Optional.of(path);
  }

  private @Nullable Name currentName(KernelDirectories.Link link, InodeId directory) {
    InodeId parent = NodeIds.inode(link.parent());
    Name name = link.name();
    try {
      if (name == null) {
        return search(parent, directory);
      }
      return fileSystem.inodeOf(parent, name).equals(directory) ? name : null;
    } catch (FsException e) {
      return null;
    }
  }

  private @Nullable Name search(InodeId parent, InodeId directory) {
    List<Name> found = new ArrayList<>();
    try (OpenDirectory listing = fileSystem.openDirectory(parent)) {
      listing.list(
          OpenDirectory.AFTER_DOTS,
          (name, inode, type, cookie) -> {
            if (inode.equals(directory)) {
              found.add(Name.of(name));
            }
            return found.isEmpty();
          });
    }
    return found.isEmpty() ? null : found.get(0);
  }
}
