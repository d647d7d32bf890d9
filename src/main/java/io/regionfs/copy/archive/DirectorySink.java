package io.regionfs.copy.archive;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.DropBehind;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.util.List;

/**
 * A directory as the destination of a load, a stage-in or a stage-out. No symlink below it is
 * followed, and paths may have any length. A new file is private until it gets its {@link
 * Attributes}. For one thread.
 */
public final class DirectorySink implements AutoCloseable {
  private static final int NEW_FILE = 0600;
  private static final int OWNER = 0700;

  /** Smaller files are closed before their first pages are written back. */
  private static final long DROPPED_BYTES = 32 << 20;

  /** Linux has 12 bits for the major number of a device, and 20 for the minor. */
  private static final int MAJOR_BITS = 12;

  private static final int MINOR_BITS = 20;

  private final int root;
  private final Parents parents;
  private final boolean mayBeMount;
  private final Progress progress;

  /** A name in an open directory. The descriptor is valid until the next path is looked up. */
  public record Place(int directory, String name) {}

  DirectorySink(int root, Parents parents, boolean mayBeMount, Progress progress) {
    this.root = root;
    this.parents = parents;
    this.mayBeMount = mayBeMount;
    this.progress = progress;
  }

  /**
   * For one of several workers, on any host, that copy into the directory.
   *
   * @param root the directory; the caller closes it
   * @param mayBeMount true: a file on a full host gets the time to move to another one. False:
   *     large files leave the page cache, which counts towards the memory limit of a job
   */
  public static DirectorySink shared(int root, boolean mayBeMount, Progress progress) {
    return new DirectorySink(root, new Parents(root, true), mayBeMount, progress);
  }

  /**
   * Where a path leads.
   *
   * @param makesParents false: a missing directory gives ENOENT
   * @throws SystemCallException ENOTDIR if the path leads through a symlink or a file
   */
  public Place place(String path, boolean makesParents) throws SystemCallException {
    return place(parents, path, makesParents);
  }

  private static Place place(Parents parents, String path, boolean makesParents)
      throws SystemCallException {
    List<String> names = ArchivePaths.of(path);
    Integer parent = parents.of(names, makesParents);
    if (parent == null) {
      throw new SystemCallException(Errno.ENOENT.code(), "No such file or directory");
    }
    return new Place(parent, names.isEmpty() ? "." : names.getLast());
  }

  /** Makes a file that is no directory, under a name that is free. Leaves nothing if it fails. */
  public void make(ArchivedFile file, ArchivedFile.Contents contents, int parent, String name)
      throws IOException {
    switch (file.type()) {
      case FileStat.FILE -> makeFile(file, contents, parent, name);
      case FileStat.SYMLINK -> AtSyscalls.makeSymlink(file.link(), parent, name);
      case FileStat.FIFO -> AtSyscalls.makeSpecial(parent, name, FileStat.FIFO | NEW_FILE, 0, 0);
      case FileStat.CHARACTER_DEVICE, FileStat.BLOCK_DEVICE -> {
        if (file.major() >>> MAJOR_BITS != 0 || file.minor() >>> MINOR_BITS != 0) {
          throw new IllegalArgumentException("its device numbers are out of range");
        }
        AtSyscalls.makeSpecial(parent, name, file.type() | NEW_FILE, file.major(), file.minor());
      }
      default -> throw new IllegalArgumentException("members of this type are not supported");
    }
  }

  private void makeFile(ArchivedFile file, ArchivedFile.Contents contents, int parent, String name)
      throws IOException {
    NewFile out = new NewFile(parent, name, mayBeMount);
    boolean complete = false;
    try {
      // The writer closes first, because only the first close may learn of a failed write.
      try (DropBehind pages = new DropBehind(parent, name);
          out) {
        boolean drops = !mayBeMount && file.size() >= DROPPED_BYTES;
        out.fill(
            contents,
            bytes -> {
              progress.bytes(bytes);
              pages.onPassed(drops ? bytes : 0);
            });
      }
      complete = true;
    } finally {
      if (!complete) {
        discard(file.name(), parent, name);
      }
    }
  }

  /** Gives the file at a path a further name. Earlier places stay valid. */
  public void link(String existing, int parent, String name) throws SystemCallException {
    try (Parents own = new Parents(root)) {
      Place from = place(own, existing, false);
      AtSyscalls.link(from.directory, from.name, parent, name);
    }
  }

  /**
   * Gives a complete copy its name. Leaves nothing if it fails.
   *
   * @param path that it gets
   * @param replaces false: EEXIST if the name is taken
   */
  public void commit(String path, Place temporary, Place place, boolean replaces)
      throws SystemCallException {
    try {
      AtSyscalls.rename(temporary.directory, temporary.name, place.directory, place.name, replaces);
    } catch (SystemCallException e) {
      discard(path, temporary.directory, temporary.name);
      throw e;
    }
  }

  /**
   * Lets the owner write into an existing directory, and returns whether that has changed its mode.
   * A failure is left to the first write: another user's directory may be open to this one.
   *
   * @param mode that it has
   */
  @CanIgnoreReturnValue
  public static boolean unlock(int mode, int parent, String name) {
    if ((mode & OWNER) == OWNER) {
      return false;
    }
    try {
      AtSyscalls.setMode(parent, name, (mode & ~FileStat.TYPE) | OWNER);
      return true;
    } catch (SystemCallException e) {
      return false;
    }
  }

  /**
   * Takes back what {@link #unlock} has given, and keeps other changes of the mode.
   *
   * @param mode that it had
   */
  public static void relock(int mode, int parent, String name) throws SystemCallException {
    int given = OWNER & ~mode;
    int now = AtSyscalls.stat(parent, name).mode() & ~FileStat.TYPE;
    if ((now & given) != 0) {
      AtSyscalls.setMode(parent, name, now & ~given);
    }
  }

  /**
   * Removes an unfinished copy, or notes that it stays.
   *
   * @param path that it was to get
   */
  public void discard(String path, int parent, String name) {
    try {
      AtSyscalls.remove(parent, name, false);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()) {
        progress.problem(path, "a part is left as " + RawNames.shown(name) + ": " + e.getMessage());
      }
    }
  }

  /** Returns when all that this host has written to the filesystem is on its disks. */
  public void sync() throws SystemCallException {
    int directory = AtSyscalls.open(root, ".", LibC.O_RDONLY | LibC.O_DIRECTORY, 0);
    try {
      var _ = AtSyscalls.checked(LibC.INSTANCE.syncfs(directory));
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  @Override
  public void close() {
    parents.close();
  }
}
