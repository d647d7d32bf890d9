package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.fs.FileWords;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import org.jspecify.annotations.Nullable;

/** An open file of an earlier process that could not be opened again. Only its close succeeds. */
record LostFile(InodeId inode) implements OpenFile {
  private FsException lost() {
    return new FsException(
        Errno.ESTALE, "inode " + inode + " has ended while the daemon was restarted");
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    throw lost();
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length, boolean append) {
    throw lost();
  }

  @Override
  public FileWords words() {
    throw lost();
  }

  @Override
  public RegionStat stat() {
    throw lost();
  }

  @Override
  public boolean isUsable() {
    return false;
  }

  @Override
  public void lock(LockRequest request, boolean wait) {
    if (request.kind() != LockRequest.Kind.UNLOCK) {
      throw lost();
    }
  }

  @Override
  public @Nullable LockRequest conflicting(LockRequest request) {
    throw lost();
  }

  @Override
  public void flush(long lockOwner) {}

  @Override
  public void fsync(boolean dataOnly) {
    throw lost();
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    throw lost();
  }

  @Override
  public long seek(long offset, boolean hole) {
    throw lost();
  }

  @Override
  public void close() {}
}
