package io.regionfs.client.nio;

import io.regionfs.fs.OpenFile;
import java.io.Closeable;
import java.util.concurrent.atomic.AtomicBoolean;

/** Keeps a file open whose memory a program uses. May be closed twice. */
final class MemoryFile implements Closeable {
  private final ClusterFileSystem fileSystem;
  private final OpenFile file;
  private final AtomicBoolean closed = new AtomicBoolean();

  MemoryFile(ClusterFileSystem fileSystem, OpenFile file) {
    this.fileSystem = fileSystem;
    this.file = file;
  }

  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      fileSystem.closed(this);
      file.close();
    }
  }
}
