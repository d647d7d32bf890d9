package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/**
 * An empty file that a load has made under a temporary name, for any thread or host to fill. Only
 * the loader gives it its real name. Removing it fences a writer that is late.
 */
public record Reservation(ArchivedFile file, long inode) {
  /** The same in each load, so that the next one replaces what a killed one has left. */
  static String nameFor(ArchivedFile file) {
    return ArchivePaths.temporary(Checksum.of(StandardCharsets.ISO_8859_1.encode(file.name())));
  }

  /** From the loaded directory. */
  public String path() {
    return file.name().substring(0, file.name().lastIndexOf('/') + 1) + nameFor(file);
  }

  /**
   * @param root the loaded directory
   */
  public void fill(int root, ArchivedFile.Contents contents, Progress progress) throws IOException {
    try (DeepPath at = DeepPath.of(root, path())) {
      int descriptor =
          AtSyscalls.open(
              at.directory(),
              at.path(),
              AtSyscalls.O_WRONLY | AtSyscalls.O_NOFOLLOW | LibC.O_NONBLOCK,
              0);
      try (NewFile out = new NewFile(at.directory(), at.path(), descriptor)) {
        if (AtSyscalls.stat(descriptor, "").inode() != inode) {
          throw new FileChangedException(path(), "was replaced by another load");
        }
        out.fill(contents, progress::bytes);
      }
    }
  }

  boolean exists(int root) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, path())) {
      FileStat stat = AtSyscalls.statIfThere(at.directory(), at.path());
      return stat != null && stat.inode() == inode;
    }
  }

  void remove(int root, Progress progress) {
    try (DeepPath at = DeepPath.of(root, path())) {
      if (exists(root)) {
        AtSyscalls.remove(at.directory(), at.path(), false);
      }
    } catch (SystemCallException e) {
      progress.problem(file.name(), "a part is left as " + nameFor(file) + ": " + e.getMessage());
    }
  }
}
