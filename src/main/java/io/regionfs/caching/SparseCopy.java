package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.files.TmpfsPages;
import java.util.ArrayList;
import java.util.List;

/**
 * Copies a cached copy into a region, which then takes as much memory as the file's attributes say
 * and its quotas count. A cached copy does not know which of its zeros were holes. So pages of
 * zeros are left out first, and then as many of them get memory as the file had.
 */
final class SparseCopy {
  private record Zeros(long offset, long length) {}

  private final Region target;
  private final List<Zeros> skipped = new ArrayList<>();

  private SparseCopy(Region target) {
    this.target = target;
  }

  /**
   * @param target empty, or with some of the file's bytes
   * @throws FsException ESTALE if the cached copy is evicted meanwhile
   */
  static void copy(CachedCopy source, Attributes file, Region target, Regions regions) {
    SparseCopy copy = new SparseCopy(target);
    try (TransferBuffer buffer = regions.newBuffer(source.lengthOf(0))) {
      for (int piece = 0; piece < CachedCopy.piecesOf(source.file()); piece++) {
        long offset = CachedCopy.startOf(piece);
        int length = source.lengthOf(piece);
        if (Thread.currentThread().isInterrupted()
            || !source.lend(offset, length, buffer, ReadSink.into(buffer, length))) {
          throw new FsException(Errno.ESTALE, "the cached copy is gone");
        }
        copy.writeData(offset, buffer, length);
      }
    }
    target.extend(file.size());
    copy.allocateUpTo(file.allocatedBytes());
  }

  private void writeData(long offset, TransferBuffer buffer, int length) {
    ExtentSet data = TmpfsPages.withData(buffer.address(), length);
    data.forEach(
        0,
        length,
        (from, to) -> target.write(offset + from, buffer, (int) from, (int) (to - from)));
    data.gaps(0, length)
        .forEach(0, length, (from, to) -> skipped.add(new Zeros(offset + from, to - from)));
  }

  private void allocateUpTo(long bytes) {
    for (Zeros zeros : skipped) {
      for (long done = 0, step; done < zeros.length; done += step) {
        step =
            Math.min(zeros.length - done, TmpfsPages.down(bytes - target.stat().allocatedBytes()));
        if (step <= 0) {
          return;
        }
        target.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, zeros.offset + done, step);
      }
    }
  }
}
