package io.regionfs.client.structures;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;

/**
 * Reads and writes records for one thread at a time.
 *
 * <p>A read gets both copies, in any order of their bytes. The hash tells whether a copy is whole.
 * The newest version is certain in two cases:
 *
 * <ul>
 *   <li>Both copies are whole, and their versions follow each other.
 *   <li>Only one copy is whole, and it was already there in the read before. If there had been a
 *       newer version before both reads, its copy would have been whole in the first one: it is
 *       overwritten only after the copy that was found.
 * </ul>
 *
 * <p>Otherwise the record is read again. The second case is that of a writer at work, or of one
 * that has crashed.
 */
public final class RecordAccess {
  /** Instead of a version: write in any case. */
  public static final long ANY = -1;

  private static final long NONE = -1;

  /** A record is read again for at most this long. Writers need microseconds. */
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final RecordLayout layout;
  private final OrderedBatch batch;
  private final WordLock lock;
  private final LockClock clock;

  public RecordAccess(RecordLayout layout, OrderedBatch batch, LockClock clock) {
    this.layout = layout;
    this.batch = batch;
    this.lock = new WordLock(batch, clock);
    this.clock = clock;
  }

  public long read(long at, ByteBuffer into) throws IOException {
    long before = NONE;
    long start = clock.nanoTime();
    while (true) {
      batch.clear();
      batch.read(at, 0, layout.bytes());
      batch.run();
      long even = wholeVersion(0);
      long odd = wholeVersion(1);
      long newest = Math.max(even, odd);
      boolean isCertain =
          (even == NONE || odd == NONE) ? newest == before : Math.abs(even - odd) <= 1;
      if (isCertain && newest != NONE) {
        copyOut(newest, into);
        return newest;
      }
      before = newest;
      if (clock.nanoTime() - start > PATIENCE_NANOS) {
        throw new FsException(Errno.EINVAL, "there is no record at " + at);
      }
    }
  }

  /** The version of a copy, or NONE if it is not whole. */
  private long wholeVersion(int parity) {
    ByteBuffer bytes = batch.bytes();
    int copy = layout.copy(parity);
    long version = bytes.getLong(copy + RecordLayout.VERSION);
    long hash = bytes.getLong(copy + RecordLayout.HASH);
    if (version == 0 && hash == 0) {
      return 0;
    }
    boolean isWhole = (version & 1) == parity && version > 0 && hash == hash(copy, version);
    return isWhole ? version : NONE;
  }

  private long hash(int copy, long version) {
    return XxHash64.of(batch.bytes(), copy + RecordLayout.PAYLOAD, layout.payload(), version);
  }

  private void copyOut(long version, ByteBuffer into) {
    int length = layout.payload();
    int position = into.position();
    if (version == 0) {
      for (int i = 0; i < length; i++) {
        into.put(position + i, (byte) 0);
      }
    } else {
      into.put(position, batch.bytes(), layout.copy(version) + RecordLayout.PAYLOAD, length);
    }
    raiseFaultOf(into);
    into.position(position + length);
  }

  /** The program's buffer may be the mapping of a file that has become shorter. */
  private static void raiseFaultOf(ByteBuffer buffer) {
    if (RawMemory.isMapped(buffer)) {
      MappedMemory.raisePendingFault();
    }
  }

  /** Writes the record if it has this version. */
  public boolean write(long at, long version, ByteBuffer from) throws IOException {
    lock.acquire(at + RecordLayout.LOCK, reads -> reads.read(at, 0, layout.bytes()));
    // No other writer is at work, so the newest whole copy is the record.
    long current = Math.max(wholeVersion(0), wholeVersion(1));
    if (version != ANY && version != current) {
      lock.release();
      return false;
    }
    long next = Math.max(0, current) + 1;
    int copy = layout.copy(next);
    ByteBuffer bytes = batch.bytes();
    try {
      bytes.put(copy + RecordLayout.PAYLOAD, from, from.position(), layout.payload());
      raiseFaultOf(from);
    } catch (InternalError pageIsMissing) {
      lock.release();
      throw pageIsMissing;
    }
    bytes.putLong(copy + RecordLayout.VERSION, next);
    bytes.putLong(copy + RecordLayout.HASH, hash(copy, next));
    lock.release(writes -> writes.write(at + copy, copy, layout.copyBytes()));
    from.position(from.position() + layout.payload());
    return true;
  }
}
