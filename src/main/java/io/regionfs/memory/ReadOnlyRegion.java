package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.RegionStat;
import java.time.Instant;

/** The bytes of a sealed file. Every change is EPERM. */
public abstract class ReadOnlyRegion implements Region {
  private final Attributes file;

  protected ReadOnlyRegion(Attributes file) {
    this.file = file;
  }

  /** How many bytes a read gets. */
  protected final int readable(long offset, int length, TransferBuffer bounceBuffer) {
    OffsetChecks.checkOffset(offset);
    return (int)
        Math.max(0, Math.min(Math.min(length, bounceBuffer.capacity()), file.size() - offset));
  }

  @Override
  public RegionStat stat() {
    return new RegionStat(file.size(), file.allocatedBytes(), file.mtime(), file.ctime());
  }

  @Override
  public void noEarlierThan(Instant time) {}

  @Override
  public void write(long offset, TransferBuffer source, int position, int length) {
    throw sealed();
  }

  @Override
  public void overwrite(long offset, TransferBuffer source, int position, ChangedBytes changed) {
    throw sealed();
  }

  @Override
  public long append(TransferBuffer source, int position, int length) {
    throw sealed();
  }

  @Override
  public void truncate(long size) {
    throw sealed();
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    throw sealed();
  }

  private FsException sealed() {
    return new FsException(Errno.EPERM, "file " + file.inode() + " is sealed");
  }
}
