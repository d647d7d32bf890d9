package io.regionfs.memory.server;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionCopy;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LocalRegion;
import io.regionfs.proto.CopyFrom;

/**
 * Copies into a region of this home, at the request of another host. The source is a region of this
 * home or of another one. The bytes pass through a buffer, so no two regions are locked at the same
 * time.
 */
final class RangeCopies {
  /** Small enough for a processor's cache. */
  private static final int BUFFER_BYTES = 256 << 10;

  /** Most bytes of one read from another home. */
  private static final int TRANSFER_BYTES = 1 << 20;

  private final LentMemory memory;
  private final Regions others;

  /** The caller closes {@code memory} and {@code others}. */
  RangeCopies(LentMemory memory, Regions others) {
    this.memory = memory;
    this.others = others;
  }

  /** Copies from a region of this home. Returns the number of bytes copied. */
  long copy(LentRegion target, CopyFrom ask) {
    Region source = new LocalRegion(memory.find(new InodeId(ask.getInode())));
    try (Buffer buffer = new Buffer()) {
      return copy(source, target, ask, buffer);
    }
  }

  /**
   * Copies from a region of another home. Returns the number of bytes copied.
   *
   * @throws FsException EOPNOTSUPP if this host cannot reach the other home; the calling host may
   *     reach it
   */
  long copyFromHome(LentRegion target, CopyFrom ask) {
    InodeId inode = new InodeId(ask.getInode());
    try (Region source = others.open(inode, new NodeId(ask.getHome()), false);
        TransferBuffer buffer = others.newBuffer(TRANSFER_BYTES)) {
      return copy(source, target, ask, buffer);
    } catch (FsException e) {
      if (e.errno() == Errno.ETIMEDOUT || e.errno() == Errno.EINTR) {
        throw new FsException(Errno.EOPNOTSUPP, "host " + ask.getHome() + " is not reached", e);
      }
      throw e;
    }
  }

  private static long copy(Region source, LentRegion target, CopyFrom ask, TransferBuffer buffer) {
    if (ask.getLength() < 0) {
      throw new FsException(Errno.EINVAL, "a copy of " + ask.getLength() + " bytes");
    }
    return new RegionCopy(source, new LocalRegion(target), buffer)
        .copy(ask.getOffset(), ask.getTarget(), ask.getLength());
  }

  /** Memory from the C heap. */
  private static final class Buffer implements TransferBuffer {
    private final long address = RawMemory.allocate(BUFFER_BYTES);

    @Override
    public long address() {
      return address;
    }

    @Override
    public int capacity() {
      return BUFFER_BYTES;
    }

    @Override
    public void close() {
      RawMemory.free(address);
    }
  }
}
