package io.regionfs.data.remote;

import io.regionfs.verbs.Fabric;

/**
 * An open file that a program uses as memory. Closing it closes the memory and the file.
 *
 * @param fabric registers the buffers of the program
 * @param file closes the file, which stays open as long as its memory is used
 */
public record OpenMemory(
    RemoteMemory memory, Fabric fabric, boolean readable, boolean writable, Runnable file)
    implements AutoCloseable {
  @Override
  public void close() {
    try {
      memory.close();
    } finally {
      file.run();
    }
  }
}
