package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;

/**
 * Replaces files atomically: a file has either its old or its new content, even if the process is
 * killed meanwhile.
 */
public final class DurableFiles {
  private DurableFiles() {}

  /**
   * @param fsync whether to return only when the new content would survive a power failure
   */
  public static void replace(Path file, byte[] content, boolean fsync) throws IOException {
    Path fresh = file.resolveSibling(file.getFileName() + ".new");
    try (FileChannel out =
        FileChannel.open(
            fresh,
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE)) {
      ByteBuffer rest = ByteBuffer.wrap(content);
      while (rest.hasRemaining()) {
        out.write(rest);
      }
      if (fsync) {
        out.force(true);
      }
    } catch (FileSystemException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) { // a failed write does not name its file
      throw (IOException)
          new FileSystemException(fresh.toString(), null, e.getMessage()).initCause(e);
    }
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    Path directory = file.toAbsolutePath().getParent();
    if (fsync && directory != null) {
      sync(directory);
    }
  }

  /** Syncs the names in a directory. */
  public static void sync(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }
}
