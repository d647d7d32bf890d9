package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.ByteCounts;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.Region;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.memory.homes.HomeRetryExecutor;
import io.regionfs.memory.homes.KnownRound;
import io.regionfs.memory.homes.Pace;
import io.regionfs.memory.parts.LayoutRegion;
import io.regionfs.memory.parts.MultipartRegion;
import io.regionfs.memory.parts.Parts;
import io.regionfs.memory.words.WordWaits;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a region, for a program that uses them as memory. It reads and writes within the
 * size, and does not extend the region. If the range is known, each operation is one work request,
 * and nothing else is read. So a change cannot find out whether a host follows the region, and
 * always marks its {@link CardTableLayout}.
 *
 * <p>Why the slot need not be read: a part of the region is known if the home has exposed it and
 * the size, read after that, was beyond it. Before the region shrinks, the home closes all
 * exposures that reach beyond the new size. So if the key still works, the region has not shrunk
 * below this part. A key that does not work ends the connection, and with it everything that was
 * known.
 *
 * <p>A primary with backups carries out writes and atomic operations itself. A file of several
 * parts is used through {@link PiecewiseMemory}.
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

  /** What is known over one connection, in one round of keys. The map ends at the size. */
  private record View(
      RemoteRegion remote, RemoteRegionState region, long round, ExposureMap known) {
    boolean isCurrent() {
      KnownRound now = region.link().round();
      return !now.isStale() && now.number() == round;
    }

    View with(ExposureMap told, long size) {
      return new View(remote, region, round, known.withAll(told, size));
    }

    Pace pace() {
      return remote.transfers().pace();
    }
  }

  private final InodeId inode;
  private final LayoutRegion file;
  private final HomeRetryExecutor homes;
  private final ScratchPool<MemoryBatch> batches;
  private final WordWaits waits;
  private final Set<WordWaits.Wait> ownWaits = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** The deadline for fewer bytes than 2 to the power of the index. */
  private final Duration[] deadlines = new Duration[DEADLINES];

  private volatile @Nullable View view;
  private volatile long stampedMillis;

  /** {@link #close} closes the file, whose parts are all at other hosts. */
  RemoteMemory(
      InodeId inode,
      LayoutRegion file,
      HomeRetryExecutor homes,
      ScratchPool<MemoryBatch> batches,
      WordWaits waits) {
    this.waits = waits;
    this.inode = inode;
    this.file = file;
    this.homes = homes;
    this.batches = batches;
    for (int i = 0; i < DEADLINES; i++) {
      deadlines[i] = homes.options().attemptFor(1L << i);
    }
  }

  /** An empty batch. The caller returns it with {@link #giveBack}. */
  public MemoryBatch take() {
    View at = view;
    MemoryBatch batch =
        at != null ? batches.take(at.region.link().connection()) : file.follow(this::take);
    batch.clear();
    return batch;
  }

  private MemoryBatch take(Region region) {
    Region first =
        region instanceof MultipartRegion several
            ? several.parts().regions().get(Parts.FIRST)
            : region;
    return ((RemoteRegion) first)
        .untilDone(transfer -> batches.take(transfer.region().link().connection()));
  }

  public void giveBack(MemoryBatch batch) {
    batches.giveBack(batch);
  }

  /**
   * Carries out a batch. If it fails half-way and contains no atomic operation, it is repeated as a
   * whole.
   */
  public void execute(MemoryBatch batch) {
    if (!executeAtOnePart(batch)) {
      new PiecewiseMemory(file).execute(batch);
    }
  }

  /**
   * As {@link #execute}, for a caller that relies on {@link MemoryBatch#connection}.
   *
   * @throws FsException EOPNOTSUPP if the file has several parts
   */
  public void executeOverOneConnection(MemoryBatch batch) {
    if (!executeAtOnePart(batch)) {
      throw new FsException(
          Errno.EOPNOTSUPP,
          "records and heaps need a file on one host, and this one has several parts: copy it to a host with room, into a directory without stripes");
    }
  }

  /** Returns false if the file has several parts. */
  private boolean executeAtOnePart(MemoryBatch batch) {
    View at = view;
    if (at != null && at.isCurrent() && batch.isCoveredBy(at.known) && !lacksCards(at, batch)) {
      try {
        run(at, batch);
        return true;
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
    return file.follow(region ->
        region instanceof RemoteRegion now
            && now.untilDone(transfer -> attempt(now, transfer, batch)));
  }

  private boolean attempt(RemoteRegion remote, Transfer transfer, MemoryBatch batch)
      throws TransferException, RpcException, InterruptedException {
    transfer.confirmRound();
    View at = viewOf(remote, transfer.region());
    for (int i = 0; i < batch.size() && !isForwarded(at, batch); i++) {
      if (!batch.isCoveredBy(at.known, i)) {
        at = learn(at, transfer, batch.offset(i), batch.end(i), batch.changes());
      }
    }
    if (lacksCards(at, batch) && !isForwarded(at, batch)) {
      transfer.askForCards(List.of());
    }
    if (isForwarded(at, batch)) {
      forward(remote, transfer, batch);
    } else if (batch.isCoveredBy(at.known)) {
      run(at, batch);
    } else {
      runWithHoles(transfer, at, batch);
    }
    return true;
  }

  private static boolean lacksCards(View at, MemoryBatch batch) {
    return batch.changes() && at.region.mayNeedCards();
  }

  private static boolean isForwarded(View at, MemoryBatch batch) {
    return batch.changes() && at.region.isWrittenByHome();
  }

  /** Has the primary carry out the changes of a batch, one after the other. */
  private static void forward(RemoteRegion remote, Transfer transfer, MemoryBatch batch)
      throws TransferException, RpcException, InterruptedException {
    begin(batch, transfer.region().link());
    boolean called = false;
    for (int i = 0; i < batch.size(); i++) {
      try {
        forward(remote, transfer, batch, i);
      } catch (TransferException | RpcException e) {
        if (called) {
          throw brokenAfterAtomic(e);
        }
        throw e;
      } catch (InterruptedException e) {
        if (called) {
          throw interruptedAtomic(e);
        }
        throw e;
      } catch (FsException e) {
        if (called && e.errno() == Errno.EINTR) {
          throw interruptedAtomic(e);
        }
        throw called && (e.errno() == Errno.EIO || e.errno() == Errno.EAGAIN)
            ? brokenAfterAtomic(e)
            : e;
      }
      called |= batch.isAtomic(i);
    }
  }

  private static void forward(RemoteRegion remote, Transfer transfer, MemoryBatch batch, int i)
      throws TransferException, RpcException, InterruptedException {
    long offset = batch.offset(i);
    long end = batch.end(i);
    Local local = new Local(batch.address(i), batch.key(i));
    if (batch.isAtomic(i)) {
      batch.old(i, remote.useWord(batch.change(i)).old());
    } else if (batch.changes(i)) {
      var _ = sizeFor(transfer, end);
      ForwardedWriter.overwrite(transfer, offset, batch.length(i), local);
    } else {
      requireWithin(end, offset + RemoteReader.read(transfer, offset, end, local));
    }
  }

  private static FsException brokenAfterAtomic(Exception cause) {
    return new FsException(
        Errno.ECONNRESET, "the region moved or was lost in the middle of a batch", cause);
  }

  /** Not EINTR, after which a program would repeat the operation. Keeps the interrupt pending. */
  static FsException interruptedAtomic(Exception cause) {
    Thread.currentThread().interrupt();
    return new FsException(
        Errno.ECONNRESET,
        "interrupted during an atomic operation, which may have taken effect or not",
        cause);
  }

  private static void begin(MemoryBatch batch, HomeConnection link) {
    if (!batch.mayUse(link)) {
      throw new FsException(Errno.ECONNRESET, "the connection to the home has changed");
    }
    batch.begin(link);
  }

  private View viewOf(RemoteRegion remote, RemoteRegionState state) {
    View at = view;
    long round = state.link().round().number();
    return at != null && at.region == state && at.round == round
        ? at
        : new View(remote, state, round, ExposureMap.EMPTY);
  }

  /** Keeps keys for later batches, if their round goes on. */
  private synchronized void keep(View at, long round, ExposureMap told, long size) {
    View now = viewOf(at.remote, at.region);
    if (now.round == round) {
      view = now.with(told, size);
    }
  }

  /** Has the home expose a range. Holes stay unknown, unless the batch changes anything. */
  private View learn(View at, Transfer transfer, long offset, long end, boolean write)
      throws TransferException, RpcException, InterruptedException {
    long size = sizeFor(transfer, end);
    ExposureMap told;
    if (write) {
      long from = offset / WRITABLE_BYTES * WRITABLE_BYTES;
      long to = Math.min(size, (end - 1) / WRITABLE_BYTES * WRITABLE_BYTES + WRITABLE_BYTES);
      told = exposeForWriting(transfer, offset, end, from, to);

    } else {
      told = transfer.expose(offset, end, end, false);
    }
    size = sizeFor(transfer, end);
    if (!transfer.hasLoan()) {
      keep(at, transfer.oldestRound(), told, size);
    }
    return at.with(told, size);
  }

  private static ExposureMap exposeForWriting(
      Transfer transfer, long offset, long end, long from, long to)
      throws TransferException, RpcException, InterruptedException {
    try {
      return transfer.expose(from, offset, end, to, true);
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
    long size = SlotLayout.sizeOf(transfer.refreshTo(end));
    requireWithin(end, size);
    return size;
  }

  static void requireWithin(long end, long size) {
    if (end > size) {
      throw new FsException(
          Errno.ENXIO, "byte " + (end - 1) + " is not within the region, which has " + size);
    }
  }

  /** Carries out a batch of which everything is known. */
  private void run(View at, MemoryBatch batch) throws TransferException {
    HomeConnection link = at.region.link();
    begin(batch, link);
    boolean byCall = batch.hasAtomics() && at.region.isSizeSwappedByCall();
    boolean called = false;
    long now = homes.environment().timeOfDayMillis();
    boolean stamps = batch.changes() && now != stampedMillis;
    try {
      Pace pace = at.pace();
      Duration deadline = deadline(batch);
      for (int i = 0; i < batch.size(); i++) {
        if (byCall && batch.isAtomic(i)) {
          postMarks(at, batch); // the call may fail
          batch.execute(pace, deadline);
          batch.begin(link);
          batch.old(i, changeByCall(at.remote, batch, i, called));
          called = true;
        } else {
          batch.post(at.known, i, pace, deadline);
        }
      }
      postMarks(at, batch);
      if (stamps) {
        long nanos = TimeUnit.MILLISECONDS.toNanos(now);
        batch.postTimes(at.region, SlotLayout.after(at.region.ctimeNanos(), nanos));
      }
      batch.execute(pace, deadline);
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
    ByteCounts counts = at.remote.transfers().traffic().oneSided();
    counts.read(batch.bytesRead());
    counts.written(batch.bytesWritten());
  }

  private void postMarks(View at, MemoryBatch batch) throws TransferException {
    CardTableLayout cards = at.region.cards();
    if (cards != null) {
      batch.postMarks(cards, at.pace(), deadline(batch));
    }
  }

  private Duration deadline(MemoryBatch batch) {
    long bytes = batch.bytesRead() + batch.bytesWritten();
    return deadlines[Math.min(DEADLINES - 1, Long.SIZE - Long.numberOfLeadingZeros(bytes))];
  }

  /** The home does this once, even if the call is repeated. */
  private static long changeByCall(
      RemoteRegion region, MemoryBatch batch, int operation, boolean afterOthers) {
    try {
      return region.useWord(batch.change(operation)).old();
    } catch (FsException e) {
      throw e.errno() == Errno.EIO && afterOthers ? brokenAfterAtomic(e) : e;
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
        batch.post(at.known, i, at.pace(), deadline(batch));
        postMarks(at, batch);
        batch.execute(at.pace(), deadline(batch));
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

  /**
   * Sleeps until the home reports that a word meets a condition. Returns that value, or the last
   * one that was seen if the time is over. EBADF if this object is closed meanwhile.
   *
   * @param seen a value that does not meet the condition
   */
  public long await(WordCall load, long seen, long timeoutNanos) throws InterruptedException {
    WordWaits.Wait wait = waits.begin(inode, file, load, OptionalLong.of(seen), timeoutNanos);
    ownWaits.add(wait);
    try {
      if (closed) {
        wait.fail(closedFailure());
      }
      homes.environment().await(wait.outcome());
      var _ = wait.outcome().getNow(false);
      return wait.value();
    } catch (CompletionException e) {
      throw e.getCause() instanceof FsException failure ? failure : e;
    } finally {
      ownWaits.remove(wait);
      wait.outcome().cancel(false);
    }
  }

  private static FsException closedFailure() {
    return new FsException(Errno.EBADF, "the region was closed");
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
    closed = true;
    ownWaits.forEach(wait -> wait.fail(closedFailure()));
    file.close();
  }
}
