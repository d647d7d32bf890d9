package io.regionfs.memory.remote;

import io.regionfs.net.verbs.Fabric;

/**
 * An open file that a program uses as memory. Closing it closes the memory and the file.
 *
 * @param fabric registers the buffers of the program
 * @param requireWhole throws if the file has lost stores
 * @param file closes the file, which stays open as long as its memory is used
 */
public record OpenMemory(
    RemoteMemory memory,
    Fabric fabric,
    boolean readable,
    boolean writable,
    Runnable requireWhole,
    Runnable file)
    implements AutoCloseable {
  public OpenMemory(
      RemoteMemory memory, Fabric fabric, boolean readable, boolean writable, Runnable file) {
    this(memory, fabric, readable, writable, () -> {}, file);
  }

  public OpenMemory checkedBy(Runnable check) {
    return new OpenMemory(memory, fabric, readable, writable, check, file);
  }

  @Override
  public void close() {
    try {
      memory.close();
    } finally {
      file.run();
    }
  }
}
