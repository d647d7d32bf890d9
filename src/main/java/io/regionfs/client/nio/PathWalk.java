package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.InodePermissionsLookup;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds inodes by path, with the rules of path_resolution(7). An absolute symbolic link starts at
 * the root of the cluster.
 */
final class PathWalk {
  private static final int MOST_LINKS = 40;
  private static final byte[] DOT = {'.'};
  private static final byte[] DOT_DOT = {'.', '.'};

  private final FileSystem fileSystem;
  private final InodePermissionsLookup inodes;
  private final Credentials who;

  /**
   * Where a path leads.
   *
   * @param directory has the name
   * @param name null if the path ends in the directory itself, as "/" and ".." do
   * @param found null if the directory has no such name
   */
  record Place(Attributes directory, @Nullable Name name, @Nullable Attributes found) {
    Attributes existing() {
      if (found == null) {
        throw new FsException(Errno.ENOENT, String.valueOf(name));
      }
      return found;
    }

    /** The name; the root and ".." cannot be removed or renamed. */
    Name requireName() {
      if (name == null) {
        throw new FsException(Errno.EBUSY, "not a name in a directory");
      }
      return name;
    }
  }

  PathWalk(FileSystem fileSystem, Credentials who) {
    this.fileSystem = fileSystem;
    this.inodes = new InodePermissionsLookup(fileSystem);
    this.who = who;
  }

  /** EACCES if this program may not do that. */
  void requireAccess(Attributes inode, int wanted) {
    if (!permits(inode, wanted)) {
      throw new FsException(Errno.EACCES, "inode " + inode.inode());
    }
  }

  private boolean permits(Attributes inode, int wanted) {
    return inodes.of(inode).permits(who, wanted);
  }

  /**
   * @param follow whether to follow a symbolic link at the end
   */
  Place find(ClusterPath path, boolean follow) {
    return new Steps(path.names()).walk(follow);
  }

  /** See {@link FileSystem#recall}. */
  void recall(Place place) {
    fileSystem.recall(place.directory().inode());
  }

  /** The names from the root to the inode, without symbolic links and dots. */
  List<byte[]> realNames(ClusterPath path, boolean follow) {
    Steps steps = new Steps(path.names());
    Place place = steps.walk(follow);
    var _ = place.existing();
    List<byte[]> names = new ArrayList<>(steps.names);
    if (place.name() != null) {
      names.add(place.name().bytes());
    }
    return names;
  }

  /** One walk. */
  private final class Steps {
    /** From the root to where the walk is. */
    final List<Attributes> directories = new ArrayList<>();

    /** The names of these directories, without that of the root. */
    final List<byte[]> names = new ArrayList<>();

    final Deque<byte[]> ahead = new ArrayDeque<>();
    int links;

    Steps(List<byte[]> path) {
      directories.add(fileSystem.attributes(InodeId.ROOT));
      ahead.addAll(path);
    }

    private Attributes here() {
      return directories.getLast();
    }

    Place walk(boolean follow) {
      while (!ahead.isEmpty()) {
        Place place = step(ahead.remove(), follow);
        if (place != null) {
          return place;
        }
      }
      return new Place(here(), null, here());
    }

    /** Null if the walk goes on. */
    private @Nullable Place step(byte[] next, boolean follow) {
      Attributes directory = here();
      if (directory.type() != FileType.DIRECTORY) {
        throw new FsException(Errno.ENOTDIR, "inode " + directory.inode());
      }
      if (next.length == 0) {
        return null; // the empty path
      }
      requireAccess(directory, InodePermissions.EXECUTE);
      if (Arrays.equals(next, DOT)) {
        return null;
      }
      if (Arrays.equals(next, DOT_DOT)) {
        leave();
        return null;
      }
      Name name = Name.of(next);
      Attributes found = lookup(directory.inode(), name);
      boolean last = ahead.isEmpty();
      if (found == null && !last) {
        throw new FsException(Errno.ENOENT, name.toString());
      }
      if (found != null && found.type() == FileType.SYMLINK && (follow || !last)) {
        follow(found.inode());
        return null;
      }
      if (found == null || last) {
        return new Place(directory, name, found);
      }
      directories.add(found);
      names.add(next);
      return null;
    }

    private void leave() {
      if (!names.isEmpty()) {
        directories.removeLast();
        names.removeLast();
      }
    }

    private void follow(InodeId link) {
      if (++links > MOST_LINKS) {
        throw new FsException(Errno.ELOOP, "more than " + MOST_LINKS + " symbolic links");
      }
      byte[] target = fileSystem.readLink(link);
      if (target.length > 0 && target[0] == '/') {
        while (!names.isEmpty()) {
          leave();
        }
      }
      List<byte[]> parts = ClusterPath.split(target);
      for (int i = parts.size() - 1; i >= 0; i--) {
        ahead.addFirst(parts.get(i));
      }
    }
  }

  private @Nullable Attributes lookup(InodeId directory, Name name) {
    try {
      Attributes found = fileSystem.lookup(directory, name);
      if (found.type() == FileType.DIRECTORY) {
        fileSystem.forgotten(found.inode(), 1); // no kernel keeps it
      }
      return found;
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return null;
      }
      throw e;
    }
  }
}
