package io.regionfs.client.nio;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Makes mappings that programs only read or that are private to them. The bytes are copied into
 * memory of this host once, which the mapping frees when it ends. Later changes of the file do not
 * appear in it: {@link FileChannel#map} leaves that open.
 */
final class MappedCopy {
  private static final Path SHARED_MEMORY = Path.of("/dev/shm");

  /** Maps all of the copy. */
  interface Mapper<T> {
    T map(FileChannel copy) throws IOException;
  }

  private MappedCopy() {}

  /**
   * @throws IOException if the file ends before the mapping would, as for a file that is open for
   *     reading
   */
  static <T> T of(ClusterFileChannel source, long from, long size, Mapper<T> mapper)
      throws IOException {
    boolean isMemory = Files.isWritable(SHARED_MEMORY);
    Path file =
        isMemory
            ? Files.createTempFile(SHARED_MEMORY, "regionfs-map-", "")
            : Files.createTempFile("regionfs-map-", "");
    try (FileChannel copy =
        FileChannel.open(
            file,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE)) {
      fill(copy, source, from, size);
      return mapper.map(copy);
    } finally {
      Files.deleteIfExists(file);
    }
  }

  private static void fill(FileChannel copy, ClusterFileChannel source, long from, long size)
      throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(size, ChannelBuffers.MOST_BYTES));
    long done = 0;
    while (done < size) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), size - done));
      if (source.read(buffer, from + done) <= 0) {
        throw new EOFException(
            "the mapping would end " + (size - done) + " bytes after the end of " + source.path());
      }
      buffer.flip();
      while (buffer.hasRemaining()) {
        done += copy.write(buffer, done);
      }
    }
  }
}
