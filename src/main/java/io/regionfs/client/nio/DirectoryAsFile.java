package io.regionfs.client.nio;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;

/**
 * A directory that a program has opened as a file. On Linux it can do that for reading, to call
 * fsync. Databases need this to know that a new name is stored.
 */
final class DirectoryAsFile implements OpenFile {
  private static FsException refusal() {
    return new FsException(Errno.EISDIR, "a directory has no bytes");
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    throw refusal();
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length, boolean append) {
    throw refusal();
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    throw refusal();
  }

  @Override
  public long seek(long offset, boolean hole) {
    throw refusal();
  }

  @Override
  public void flush(long lockOwner) {}

  /** The channel waits until names are stored. */
  @Override
  public void fsync(boolean dataOnly) {}

  @Override
  public void close() {}
}
