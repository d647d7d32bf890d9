package io.regionfs.cli.files;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Brings mappings of files up to date. */
@Command(
    name = "refresh",
    sortOptions = false,
    description = {
      "Synchronize this host's mappings of files.",
      "%nWrites back the dirty pages of local mappings, and updates the mappings with what"
          + " other hosts have written. A program gets the same effect by taking a lock, or by"
          + " reading the attribute user.regionfs.refresh.%n"
    })
public final class RefreshCommand implements Callable<Integer> {
  /**
   * The name of the extended attribute without its prefix "user.", which Java adds. Reading the
   * attribute updates the mappings.
   */
  private static final String ATTRIBUTE = "regionfs.refresh";

  @Parameters(paramLabel = "PATH", arity = "1..*", description = "Files in RegionFS mounts.")
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    MountTable mounts = MountTable.now();
    for (Path path : paths) {
      try {
        refresh(path, mounts);
      } catch (IOException e) {
        throw new CommandException(path + ": " + DefaultDirectories.reason(e), e);
      }
    }
    return ExitCodes.DONE;
  }

  private static void refresh(Path path, MountTable mounts) throws IOException {
    Path real = path.toRealPath();
    if (mounts.above(real).filter(MountTable.Mount::isRegionFs).isEmpty()) {
      throw new CommandException(real + " is not in a RegionFS mount");
    }
    if (!Files.isRegularFile(real)) {
      throw new CommandException(real + " is not a file: only files are mapped");
    }
    Files.getFileAttributeView(real, UserDefinedFileAttributeView.class)
        .read(ATTRIBUTE, ByteBuffer.allocate(1));
  }
}
