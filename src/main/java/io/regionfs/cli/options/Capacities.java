package io.regionfs.cli.options;

import io.regionfs.base.posix.memory.MemoryGroup;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** What a size of 100% means to the options that take a percentage. */
public final class Capacities {
  private Capacities() {}

  /**
   * The host's memory, or the limit of this process's memory cgroup if that is lower, as in a
   * container or a Slurm job.
   *
   * @param root the directory to use as /
   */
  public static long memory(Path root) {
    try {
      return MemoryGroup.capacity(root);
    } catch (IOException e) {
      throw new CommandException(DefaultDirectories.explain(e) + ": give a size such as 4G", e);
    }
  }

  /** The size of the filesystem that has this path, or will have it. */
  public static long filesystem(Path path) {
    Path existing = path.toAbsolutePath();
    for (Path up = existing.getParent();
        up != null && !Files.exists(existing);
        up = up.getParent()) {
      existing = up;
    }
    try {
      return Files.getFileStore(existing).getTotalSpace();
    } catch (IOException e) {
      throw new CommandException(path + ": " + DefaultDirectories.reason(e), e);
    }
  }
}
