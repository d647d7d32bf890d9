package io.regionfs.daemon.state;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.OwnTmpfs;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Chooses the directory for the files of regions. The kernel may use these files itself
 * (passthrough) only if they are in a tmpfs of their own that is as large as the memory the node
 * lends. This is because the kernel's writes do not go through the node's budget.
 *
 * @param refusal why the kernel must not use the files itself, for display; empty: it may
 */
record RegionLocation(Path files, String refusal) {

  /**
   * The memory of an earlier run stays where it is. Otherwise this mounts a tmpfs, if passthrough
   * is wanted and this process may mount.
   *
   * @param directory the directory for the cluster's memory; it need not exist
   */
  static RegionLocation choose(Path directory, boolean wanted, long budgetBytes, String hugePages)
      throws IOException {
    Path own = own(directory);
    if (OwnTmpfs.isAt(own)) {
      OwnTmpfs.mount(own, budgetBytes, hugePages);
      return new RegionLocation(own, wanted ? "" : "nopassthrough");
    }
    if (!wanted) {
      return new RegionLocation(directory, "nopassthrough");
    }
    if (MemoryDirectory.holdsRegions(directory)) {
      return new RegionLocation(
          directory, "the memory of an earlier mount is not in a tmpfs of its own");
    }
    Path base = directory.getParent();
    if (base == null || !isOnTmpfs(base)) {
      return new RegionLocation(directory, "the memory directory is no tmpfs");
    }
    DefaultDirectories.makePrivate(directory);
    if (!OwnTmpfs.mount(own, budgetBytes, hugePages)) {
      return new RegionLocation(directory, "it takes permission to mount (CAP_SYS_ADMIN)");
    }
    return new RegionLocation(own, "");
  }

  /** The path of the tmpfs for a cluster's memory, which may not exist. */
  static Path own(Path directory) {
    return directory.resolve(MemoryDirectory.OWN_FILES);
  }

  private static boolean isOnTmpfs(Path path) throws IOException {
    return Files.isDirectory(path)
        && MountTable.now()
            .above(path.toRealPath())
            .filter(mount -> mount.type().equals("tmpfs"))
            .isPresent();
  }
}
