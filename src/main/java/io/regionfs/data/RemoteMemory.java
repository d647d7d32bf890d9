package io.regionfs.data;

import io.regionfs.data.ExposureMap.Entry;
import io.regionfs.data.Transfer.Local;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.proto.ChangeWord;
import io.regionfs.proto.HomeCall;
import io.regionfs.rpc.RpcException;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a region, for a program that uses them as memory. It reads and writes within the
 * size, and does not extend the region. If the range is known, each operation is one work request,
 * and nothing else is read.
 *
 * <p>Why the slot need not be read: a part of the region is known if the home has exposed it and
 * the size, read after that, was beyond it. Before the region shrinks, the home closes all
 * exposures that reach beyond the new size. So if the key still works, the region has not shrunk
 * below this part. A key that does not work ends the connection, and with it everything that was
 * known.
 *
 * <p>Safe for use by many threads. Failures are FsExceptions, as of {@link Region}, and in
 * addition:
 *
 * <ul>
 *   <li>ENXIO: the range is not within the region.
 *   <li>ECONNRESET: the connection broke during an atomic operation, and nobody can tell whether it
 *       took effect.
 * </ul>
 */
public final class RemoteMemory implements AutoCloseable {
  /**
   * Memory is asked for in aligned ranges of this many bytes, when a program first writes there.
   */
  private static final long WRITABLE_BYTES = 16L << 20;

  private static final int DEADLINES = 32;

  /** What is known over one connection. The map ends at the size. */
  private record View(RemoteRegion remote, RemoteRegionState region, ExposureMap known) {}

  private final InodeId inode;
  private final LayoutRegion file;
  private final Homes homes;
  private final MemoryBatches batches;

  /** The deadline for fewer bytes than 2 to the power of the index. */
  private final Duration[] deadlines = new Duration[DEADLINES];

  private volatile @Nullable View view;
  private volatile long stampedMillis;

  /** {@link #close} closes the file, whose parts are all at other hosts. */
  RemoteMemory(InodeId inode, LayoutRegion file, Homes homes, MemoryBatches batches) {
    this.inode = inode;
    this.file = file;
    this.homes = homes;
    this.batches = batches;
    for (int i = 0; i < DEADLINES; i++) {
      deadlines[i] = homes.options().attemptFor(1L << i);
    }
  }

  private <T> T follow(Function<RemoteRegion, T> operation) {
    return file.follow(region -> operation.apply((RemoteRegion) region));
  }

  /** An empty batch. The caller returns it with {@link #giveBack}. */
  public MemoryBatch take() {
    View at = view;
    MemoryBatch batch =
        at != null
            ? batches.take(at.region.link().connection())
            : follow(
                region ->
                    region.untilDone(
                        transfer -> batches.take(transfer.region().link().connection())));
    batch.clear();
    return batch;
  }

  public void giveBack(MemoryBatch batch) {
    batches.giveBack(batch);
  }

  /**
   * Carries out a batch. If it fails half-way and contains no atomic operation, it is repeated as a
   * whole.
   */
  public void execute(MemoryBatch batch) {
    View at = view;
    if (at != null && batch.isCoveredBy(at.known)) {
      try {
        run(at, batch);
        return;
      } catch (TransferException e) {
        at.region.link().connection().close();
        homes.traffic().retries().increment();
      } catch (FsException e) {
        if (e.errno() != Errno.EIO) {
          throw e;
        }
        homes.traffic().retries().increment(); // the region may have moved
      }
    }
    boolean unused = follow(now -> now.untilDone(transfer -> attempt(now, transfer, batch)));
  }

  private boolean attempt(RemoteRegion remote, Transfer transfer, MemoryBatch batch)
      throws TransferException, RpcException, InterruptedException {
    View at = viewOf(remote, transfer.region());
    for (int i = 0; i < batch.size(); i++) {
      if (!batch.isCoveredBy(at.known, i)) {
        at = learn(remote, transfer, batch.offset(i), batch.end(i), batch.changes());
      }
    }
    if (batch.isCoveredBy(at.known)) {
      run(at, batch);
    } else {
      runWithHoles(transfer, at, batch);
    }
    return true;
  }

  private View viewOf(RemoteRegion remote, RemoteRegionState state) {
    View at = view;
    return at != null && at.region == state ? at : new View(remote, state, ExposureMap.EMPTY);
  }

  private synchronized View add(
      RemoteRegion remote, RemoteRegionState state, ExposureMap told, long size) {
    ExposureMap known = viewOf(remote, state).known;
    for (int i = 0; i < told.size() && told.get(i).offset() < size; i++) {
      Entry entry = told.get(i);
      known = known.with(entry.to(size));
    }
    View made = new View(remote, state, known);
    view = made;
    return made;
  }

  /** Has the home expose a range. Holes stay unknown, unless the batch changes anything. */
  private View learn(RemoteRegion remote, Transfer transfer, long offset, long end, boolean write)
      throws TransferException, RpcException, InterruptedException {
    long size = sizeFor(transfer, end);
    ExposureMap told;
    if (write) {
      long from = offset / WRITABLE_BYTES * WRITABLE_BYTES;
      long to = Math.min(size, (end - 1) / WRITABLE_BYTES * WRITABLE_BYTES + WRITABLE_BYTES);
      told = exposeForWriting(transfer, offset, end, from, to);
      if (transfer.region().isWrittenByHome()) {
        throw new FsException(
            Errno.EOPNOTSUPP,
            "the file has copies at other hosts, which only its home can change: write it as a"
                + " file");
      }
    } else {
      told = transfer.expose(offset, end, end, false);
    }
    return add(remote, transfer.region(), told, sizeFor(transfer, end));
  }

  private static ExposureMap exposeForWriting(
      Transfer transfer, long offset, long end, long from, long to)
      throws TransferException, RpcException, InterruptedException {
    try {
      return transfer.expose(from, end, to, true);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT) {
        throw e;
      }
      return transfer.expose(offset, end, end, true);
    }
  }

  /** Returns the size, or fails with ENXIO if it is less than {@code end}. */
  private static long sizeFor(Transfer transfer, long end)
      throws TransferException, RpcException, InterruptedException {
    long size = Slot.sizeOf(transfer.refreshTo(end));
    if (end > size) {
      throw new FsException(
          Errno.ENXIO, "byte " + (end - 1) + " is not within the region, which has " + size);
    }
    return size;
  }

  /** Carries out a batch of which everything is known. */
  private void run(View at, MemoryBatch batch) throws TransferException {
    HomeConnection link = at.region.link();
    if (!batch.mayUse(link)) {
      throw new FsException(Errno.ECONNRESET, "the connection to the home has changed");
    }
    batch.begin(link);
    boolean byCall = batch.hasAtomics() && at.region.isSizeSwappedByCall();
    boolean called = false;
    long now = System.currentTimeMillis();
    boolean stamps = batch.changes() && now != stampedMillis;
    try {
      Duration deadline = deadline(batch);
      for (int i = 0; i < batch.size(); i++) {
        if (byCall && batch.isAtomic(i)) {
          batch.execute(link.connection(), deadline);
          batch.begin(link);
          batch.old(i, changeByCall(at.remote, batch, i, called));
          called = true;
        } else {
          batch.post(at.known, i, link.connection(), deadline);
        }
      }
      if (stamps) {
        long nanos = TimeUnit.MILLISECONDS.toNanos(now);
        batch.postTimes(at.region, Slot.after(at.region.ctimeNanos(), nanos));
      }
      batch.execute(link.connection(), deadline);
    } catch (TransferException e) {
      boolean isRefused = batch.size() == 1 && e.reason() == Reason.REMOTE_ACCESS;
      boolean isOneSided = batch.hasAtomics() && !byCall;
      if (called || (isOneSided && batch.isPosted() && !isRefused)) {
        link.connection().close();
        throw new FsException(
            Errno.ECONNRESET,
            "the connection to the home broke during an atomic operation, which may have taken"
                + " effect or not",
            e);
      }
      throw e;
    }
    if (stamps) {
      stampedMillis = now;
    }
    homes.traffic().oneSided().read(batch.bytesRead());
    homes.traffic().oneSided().written(batch.bytesWritten());
  }

  private Duration deadline(MemoryBatch batch) {
    long bytes = batch.bytesRead() + batch.bytesWritten();
    return deadlines[Math.min(DEADLINES - 1, Long.SIZE - Long.numberOfLeadingZeros(bytes))];
  }

  /** The home does this once, even if the call is repeated. */
  private static long changeByCall(
      RemoteRegion region, MemoryBatch batch, int operation, boolean afterOthers) {
    ChangeWord.Builder change =
        ChangeWord.newBuilder()
            .setOffset(batch.offset(operation))
            .setAdd(batch.isAddition(operation));
    if (batch.isAddition(operation)) {
      change.setValue(batch.operand(operation));
    } else {
      change.setValue(batch.value(operation)).setExpected(batch.operand(operation));
    }
    try {
      return region.untilAnswered(HomeCall.newBuilder().setChangeWord(change)).getOldWord();
    } catch (FsException e) {
      if (e.errno() == Errno.EIO && afterOthers) {
        throw new FsException(
            Errno.ECONNRESET, "the region moved or was lost in the middle of a batch", e);
      }
      throw e;
    }
  }

  /**
   * Carries out reads one after the other. What the home has not exposed are zeros. A batch that
   * changes anything has no holes.
   */
  private void runWithHoles(Transfer transfer, View at, MemoryBatch batch)
      throws TransferException, RpcException, InterruptedException {
    HomeConnection link = at.region.link();
    for (int i = 0; i < batch.size(); i++) {
      if (batch.isCoveredBy(at.known, i)) {
        batch.begin(link);
        batch.post(at.known, i, link.connection(), deadline(batch));
        batch.execute(link.connection(), deadline(batch));
        continue;
      }
      if (batch.changes(i)) {
        throw new TransferException(
            Reason.DISCONNECTED, "the home exposed less than was asked for");
      }
      Local local = new Local(batch.address(i), batch.key(i));
      int length = (int) (batch.end(i) - batch.offset(i));
      if (RemoteReader.read(transfer, batch.offset(i), batch.end(i), local) < length) {
        throw new FsException(Errno.ENXIO, "the region has become shorter");
      }
    }
  }

  public RegionStat stat() {
    return file.stat();
  }

  /** Changes the size. New bytes are zeros, for which there is no memory yet. */
  public void truncate(long size) {
    file.truncate(size);
  }

  @Override
  public String toString() {
    return "region " + inode;
  }

  @Override
  public void close() {
    file.close();
  }
}
