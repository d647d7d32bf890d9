package io.regionfs.daemon;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountView;
import io.regionfs.base.posix.mounts.MountView.Window;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the sender of a command sees of this filesystem, and may change. It comes from the kernel's
 * table of the sender's mounts, and from nothing that the sender says.
 *
 * <p>Paths are as in {@link UserPaths}. An object serves one request, on one thread at a time.
 */
final class CallerView {
  private final Metadata metadata;
  private final MountView mounts;
  private final List<Window> windows;
  private final @Nullable InodeId entry;
  private final Map<List<String>, List<InodeId>> ways = new HashMap<>();

  /**
   * @param device of this node's mount
   * @param entry the inode at which the request has entered the mount, whose mounts alone count;
   *     null: it has come over a socket
   */
  CallerView(Metadata metadata, MountView mounts, String device, @Nullable InodeId entry) {
    this.metadata = metadata;
    this.mounts = mounts;
    this.windows = mounts.windows(device);
    this.entry = entry;
  }

  /** The view of the mount's owner. */
  static CallerView whole(Metadata metadata) {
    return new CallerView(metadata, MountView.parse("1 1 0:0 / / rw"), "0:0", null);
  }

  /** No mounts if this node does not see the thread. */
  static MountView mountsOf(int thread) {
    return ProcessInspector.PATIENT.of(thread, () -> MountView.of(thread), MountView.NONE);
  }

  /** Does not wait. */
  boolean seesAll() {
    return wholeWindows().findAny().isPresent();
  }

  /** Does not wait. */
  boolean mayChangeAll() {
    return wholeWindows().anyMatch(one -> one.writable() && one.readOnly().isEmpty());
  }

  private Stream<Window> wholeWindows() {
    return windows.stream()
        .filter(one -> one.root().isEmpty() && one.hidden().isEmpty() && counts(one));
  }

  boolean sees(String path) {
    List<String> names = MountView.names(path);
    return !names.contains("..")
        && !names.contains(".")
        && windows.stream().anyMatch(one -> one.shows(names) && counts(one));
  }

  /** Whether this is where the view begins, so that what is above it is another's to decide. */
  boolean beginsAt(InodeId directory) {
    return directory.equals(entry);
  }

  /**
   * @throws CommandException unless the directory and all below it are visible and writable
   */
  void checkChange(long directory) {
    if (mayChangeAll()) {
      return;
    }
    List<InodeId> above = ancestors(new InodeId(directory));
    if (windows.stream().noneMatch(window -> letsChange(window, above))) {
      throw refusal("sees that directory only in part, read-only or not at all");
    }
  }

  /** The same for a path. */
  void checkChange(String path) {
    InodeId found = sees(path) ? inodeAt(MountView.names(path)) : null;
    if (found == null) {
      throw refusal("does not see that directory");
    }
    checkChange(found.value());
  }

  /** Whether a file is visible and writable. */
  boolean mayChangeFile(String path) {
    List<String> names = MountView.names(path);
    return sees(path)
        && windows.stream()
            .filter(one -> one.writable() && one.shows(names) && counts(one))
            .anyMatch(
                one -> one.readOnly().stream().noneMatch(at -> MountView.isWithin(names, at)));
  }

  /**
   * The node reads an origin in its own mount namespace.
   *
   * @throws CommandException unless the sender finds the same files at this path
   */
  void checkOrigin(String origin) {
    if (mounts.isEmpty()) {
      throw refusal("does not see " + origin);
    }
    MountView own = MountView.of(ProcessHandle.current().pid());
    if (!mounts.hasSameTree(own, MountView.names(RawNames.of(origin)))) {
      throw CacheControl.otherDirectory(origin);
    }
  }

  /**
   * @param lack completes "this command"
   */
  CommandException refusal(String lack) {
    return new CommandException(
        mounts.isEmpty()
            ? "permission denied: the daemon cannot see this command's process, and so not what it may do: run it where the daemon runs"
            : "permission denied: this command %s: run it outside of any container"
                .formatted(lack));
  }

  /**
   * @param above a directory, and then its ancestors
   */
  private boolean letsChange(Window window, List<InodeId> above) {
    return window.writable()
        && counts(window)
        && above.contains(inodeAt(window.root()))
        && Stream.concat(window.hidden().stream(), window.readOnly().stream())
            .noneMatch(
                cover -> above.contains(inodeAt(cover)) || way(cover).contains(above.get(0)));
  }

  /**
   * The table has names, and another directory may have taken one. The root of the filesystem needs
   * no lookup, so that its commands work without the metadata service.
   */
  private boolean counts(Window window) {
    if (entry == null) {
      return !window.unlinked();
    }
    return window.root().isEmpty()
        ? entry.equals(InodeId.ROOT)
        : entry.equals(inodeAt(window.root()));
  }

  private @Nullable InodeId inodeAt(List<String> path) {
    List<InodeId> way = way(path);
    return way.size() > path.size() ? way.get(path.size()) : null;
  }

  /** The root, and the inodes of the names as far as they exist. */
  private List<InodeId> way(List<String> path) {
    return ways.computeIfAbsent(path, this::lookUp);
  }

  private List<InodeId> lookUp(List<String> path) {
    List<InodeId> way = new ArrayList<>(List.of(InodeId.ROOT));
    try {
      for (String name : path) {
        Name next = Name.of(name.getBytes(StandardCharsets.ISO_8859_1));
        way.add(metadata.lookup(way.getLast(), next).inode());
      }
    } catch (FsException e) {
      requireAbsence(e);
    }
    return way;
  }

  /** The directory first. They end before the root if it is no directory, or is gone. */
  private List<InodeId> ancestors(InodeId directory) {
    List<InodeId> above = new ArrayList<>();
    try {
      for (InodeId at = directory; !above.contains(at); ) {
        InodeId parent = metadata.list(at, Long.MAX_VALUE).parent();
        above.add(at);
        at = parent;
      }
    } catch (FsException e) {
      requireAbsence(e);
    }
    return above;
  }

  /** The sender must not learn whether something exists outside of its view. */
  private static void requireAbsence(FsException e) {
    if (e.errno() != Errno.ENOENT && e.errno() != Errno.ENOTDIR) {
      throw e;
    }
  }
}
