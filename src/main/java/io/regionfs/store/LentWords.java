package io.regionfs.store;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.Memory;
import io.regionfs.proto.ChangeWord;
import io.regionfs.store.keys.ExposedRange;
import io.regionfs.store.keys.KeyRequest;
import io.regionfs.store.keys.MappedChunk;
import io.regionfs.store.keys.Wanted;
import io.regionfs.store.slots.CompareAndSwap;
import io.regionfs.store.slots.RegionSlot;
import io.regionfs.verbs.Atomics;

/**
 * Changes words of a region atomically, for hosts whose device cannot do it or must not. Other
 * hosts may change the same words with their device. So the home uses its processor only if the
 * atomics of the device agree with it.
 */
public final class LentWords {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;
  private final RegionContext host;

  LentWords(
      RegionSlot slot,
      RegionMemory memory,
      RegionLock lock,
      LentSlot lentSlot,
      RegionContext host) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
    this.host = host;
  }

  /**
   * Returns the old word.
   *
   * @throws FsException EINVAL if the offset is not aligned, ENXIO if it is not within the region
   */
  public long change(ChangeWord ask) {
    if (ask.getOffset() < 0 || ask.getOffset() % Long.BYTES != 0) {
      throw new FsException(Errno.EINVAL, "no aligned offset: " + ask.getOffset());
    }
    return lentSlot.withAllowance(() -> tryChange(ask));
  }

  private long tryChange(ChangeWord ask) {
    long offset = ask.getOffset();
    long end = offset + Long.BYTES;
    lock.exclusiveToWrite();
    try {
      PassthroughMode direct = lentSlot.direct();
      long size = direct != null ? direct.prepare(offset, end, true) : slot.size();
      if (end > size) {
        throw new FsException(Errno.ENXIO, "the region ends before " + end);
      }
      if (direct == null) {
        memory.allocate(offset, end);
      }
      try {
        return host.atomics() == Atomics.DEVICE ? changeByDevice(ask, size) : changeHere(ask);
      } finally {
        lentSlot.touch(offset, end);
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  private long changeHere(ChangeWord ask) {
    MappedChunk piece = memory.use(MappedChunk.indexOf(ask.getOffset()));
    try {
      long word = piece.addressOf(ask.getOffset());
      if (ask.getAdd()) {
        return Memory.getAndAddLong(word, ask.getValue());
      }
      return Memory.compareAndExchangeLong(word, ask.getExpected(), ask.getValue());
    } finally {
      piece.release();
    }
  }

  private long changeByDevice(ChangeWord ask, long size) {
    long offset = ask.getOffset();
    KeyRequest request = new KeyRequest(offset, offset + Long.BYTES, Wanted.WRITE);
    LentRegion.Exposed exposed =
        new KeyGrant(memory, slot, host.exposures(), request, size).answer(true);
    MappedChunk piece = memory.use(MappedChunk.indexOf(offset));
    try {
      ExposedRange range = exposed.exposures().get(0);
      return changeByDevice(
          ask,
          new CompareAndSwap.Word(
              piece.addressOf(offset),
              range.remoteAddress() + offset - range.offset(),
              range.remoteKey()));
    } finally {
      piece.release();
      host.exposures().endLoan(exposed.loan());
    }
  }

  private long changeByDevice(ChangeWord ask, CompareAndSwap.Word word) {
    if (!ask.getAdd()) {
      return host.loopback().exchange(word, ask.getExpected(), ask.getValue());
    }
    while (true) {
      long old = Memory.getLongVolatile(word.address());
      if (host.loopback().exchange(word, old, old + ask.getValue()) == old) {
        return old;
      }
    }
  }
}
