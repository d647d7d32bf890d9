package io.regionfs.fs.fuse;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.memory.ReadSink;
import java.time.Instant;

/** The bytes of one file of {@link MemoryFileSystem}. Safe for use by many threads. */
public interface FileBytes {
  long size();

  long allocatedBytes();

  /** When they last changed. */
  Instant changed();

  void read(long offset, int length, long staging, ReadSink sink);

  void write(long offset, long source, int length, boolean append);

  void truncate(long newSize);

  void allocate(FallocateMode mode, long offset, long length);

  long seek(long offset, boolean hole);

  /** Gives all memory back. */
  void free();
}
