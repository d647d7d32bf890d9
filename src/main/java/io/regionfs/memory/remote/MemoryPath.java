package io.regionfs.memory.remote;

import com.google.errorprone.annotations.MustBeClosed;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.OpenOption;
import java.util.Set;

/** A {@link java.nio.file.Path} of a cluster, whose file can be used as memory. */
public interface MemoryPath {
  /**
   * Opens the file as {@link java.nio.file.Files#newByteChannel} does, with the same options and
   * exceptions.
   */
  @MustBeClosed
  OpenMemory openMemory(Set<? extends OpenOption> options) throws IOException;

  /**
   * Makes a new file of a direct buffer, without a copy. Closing the result ends the file.
   *
   * @throws java.nio.file.FileAlreadyExistsException if there is one
   */
  @MustBeClosed
  Closeable lend(ByteBuffer memory) throws IOException;
}
