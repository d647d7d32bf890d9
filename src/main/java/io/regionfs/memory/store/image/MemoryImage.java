package io.regionfs.memory.store.image;

import io.regionfs.base.posix.SystemCallException;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A copy of a memory directory in one file on a disk. The file has a {@link MemoryImageHeader},
 * then blocks. A block has its length (int), a checksum of all blocks up to this one (int), and
 * whole records:
 *
 * <pre>
 * FILE   kind, place (ints); length, accessed, modified (longs, times in ns); name (16 bytes)
 * BYTES  kind, count (ints); offset (long); the bytes
 * END    kind, 0 (ints); number of FILE records (long)
 * </pre>
 *
 * <p>Holes are not in the copy. While it is written, the file has another name. Renaming it makes
 * it valid.
 */
public final class MemoryImage {
  private static final String NAME = "regionfs-memory";
  static final int FILE = 1;
  static final int DATA = 2;
  static final int END = 3;

  /** Places of a file: the memory directory itself, or where the bytes of regions are. */
  static final int OF_DIRECTORY = 0;

  static final int OF_REGIONS = 1;
  static final int NAME_BYTES = 16;
  static final int BLOCK_BYTES = 4 << 20;

  private final Path finished;
  private final Path unfinished;

  /** Is called again and again while a copy is written or read. It can end the work by throwing. */
  @FunctionalInterface
  public interface Listener {
    /**
     * @param bytes of the copy that are done
     */
    void at(long bytes) throws IOException;
  }

  /**
   * @param directory on a disk
   */
  public MemoryImage(Path directory) {
    finished = directory.resolve(NAME);
    unfinished = directory.resolve(NAME + ".new");
  }

  public Path file() {
    return finished;
  }

  /** The copy that was finished last. Null if there is none. */
  public @Nullable MemoryImageHeader header() throws IOException {
    return MemoryImageHeader.read(finished);
  }

  /**
   * The copy that is not finished, or what marks the directory as a node's. Null: there is none.
   */
  public @Nullable MemoryImageHeader unfinished() throws IOException {
    return MemoryImageHeader.read(unfinished);
  }

  /** Marks the directory as a node's, until a copy is written. */
  public void claim(MemoryImageHeader header) throws IOException {
    try (FileChannel channel = openUnfinished()) {
      header.write(channel);
      channel.truncate(MemoryImageHeader.BYTES);
      channel.force(true);
    }
    sync();
  }

  private FileChannel openUnfinished() throws IOException {
    return FileChannel.open(
        unfinished,
        Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
  }

  /**
   * Writes a copy. It is valid when this returns, and on the disk.
   *
   * @param directory the memory directory, which no process uses
   * @param regions where the bytes of regions are: the same, or a tmpfs below it
   */
  public void write(MemoryImageHeader header, Path directory, Path regions, Listener listener)
      throws IOException {
    claim(header);
    try (FileChannel channel = openUnfinished()) {
      channel.position(MemoryImageHeader.BYTES);
      try (MemoryImageWriter writer = new MemoryImageWriter(channel, listener)) {
        writer.addAll(directory, regions);
        header.finished(channel.position(), writer.files(), writer.memoryBytes()).write(channel);
      }
      channel.force(true);
      listener.at(channel.position());
    }
    Files.move(unfinished, finished, StandardCopyOption.ATOMIC_MOVE);
    sync();
  }

  /**
   * Reads a finished copy into a memory directory. If this fails, what it has read is deleted
   * again.
   *
   * @param directory has no regions yet
   * @param regions as for {@link #write}
   * @throws IOException if the copy is damaged, or memory is missing
   */
  public void read(Path directory, Path regions, Listener listener) throws IOException {
    MemoryImageHeader header = header();
    if (header == null) {
      throw new IOException(finished + " is missing");
    }
    header.checkLength(finished);
    boolean done = false;
    try (MemoryDirectory locked = MemoryDirectory.lock(directory);
        FileChannel channel = FileChannel.open(finished);
        MemoryImageReader reader =
            new MemoryImageReader(finished, channel, locked.path(), regions)) {
      channel.position(MemoryImageHeader.BYTES);
      reader.readAll(listener);
      done = true;
    } catch (SystemCallException e) {
      throw new IOException("cannot read " + finished + " into memory: " + e.getMessage(), e);
    } finally {
      if (!done) {
        boolean interrupted = Thread.interrupted(); // it would end the deletion, too
        MemoryDirectory.delete(directory);
        if (interrupted) {
          Thread.currentThread().interrupt();
        }
      }
    }
  }

  /** Deletes the finished copy. The caller has checked whose it is. */
  public void deleteFinished() throws IOException {
    Files.deleteIfExists(finished);
  }

  /** As {@link #deleteFinished}. */
  public void deleteUnfinished() throws IOException {
    Files.deleteIfExists(unfinished);
  }

  private void sync() throws IOException {
    try (FileChannel directory = FileChannel.open(finished.toAbsolutePath().getParent())) {
      directory.force(true);
    }
  }
}
