package io.regionfs.fs.pages;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.PageRuns;
import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.KernelPage;
import io.regionfs.posix.Memory;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The pages of one open file that the kernel keeps for mappings. Each page that a program may
 * change has a <em>twin</em>: a copy of the page as the kernel got it. When the page comes back,
 * only the bytes that differ from the twin are written. So hosts that change different bytes of one
 * page do not undo each other's changes.
 *
 * <p>What the kernel does with pages:
 *
 * <ul>
 *   <li>It never reads and writes the same page at the same time.
 *   <li>It drops pages only when it is told to, or when they are clean.
 *   <li>It drops all pages of a file when the file is opened for writing. So pages that it gets
 *       while nobody has the file open for writing need no twins.
 * </ul>
 *
 * <p>The monitor is held to copy and compare pages, never while a thread waits for a home or for
 * memory.
 */
public final class InodePages {
  private static final int PAGE = KernelPage.BYTES;
  private static final int MOST_RUNS_OF_PAGE = PAGE / 2 + 1;
  private static final Duration PATIENCE = Duration.ofSeconds(1);
  private static final ThreadLocal<PageRuns> RUNS =
      ThreadLocal.withInitial(() -> new PageRuns(2 * MOST_RUNS_OF_PAGE));

  private final InodeId inode;
  private final TwinEvictor evictor;

  /**
   * A counter that each drop increments. When a drop has ended, the kernel no longer has the pages
   * that it got at a lower count.
   */
  private final AtomicLong time = new AtomicLong();

  /**
   * The highest {@link #time} at which the kernel got pages. It may still keep some if this is at
   * least {@link #keptFrom}.
   */
  private final AtomicLong givenAt = new AtomicLong(-1);

  private final AtomicLong keptFrom = new AtomicLong();

  @GuardedBy("this")
  private final Twins twins;

  private volatile boolean writable;

  /** As {@link #givenAt}, for pages without twins. */
  private final AtomicLong givenWithoutTwinsAt = new AtomicLong(-1);

  /** The bytes that the kernel has read since it last dropped all pages. */
  private final AtomicLong keptBytes = new AtomicLong();

  /** The reads in progress that will make twins. */
  private final AtomicInteger filling = new AtomicInteger();

  private final AtomicBoolean writtenBack = new AtomicBoolean();
  private final AtomicLong locks = new AtomicLong();
  private final AtomicReference<@Nullable FsException> unreported = new AtomicReference<>();
  private volatile @Nullable Update lastUpdate;
  private volatile boolean deferred;
  private volatile boolean visited;
  private volatile @Nullable Long borrowedUntil;

  public InodePages(InodeId inode, TwinEvictor evictor) {
    this.inode = inode;
    this.evictor = evictor;
    this.twins = new Twins(evictor.labelsOf(inode));
  }

  public InodeId inode() {
    return inode;
  }

  /** Says whether anybody here has the file open for writing, so that programs may change pages. */
  public void writable(boolean now) {
    if (writable != now) {
      synchronized (this) {
        writable = now;
        if (!now) {
          forget(0, Long.MAX_VALUE, Long.MAX_VALUE);
          unreported.set(null);
        }
      }
      evictor.watch(this, now);
    }
  }

  public boolean isWritable() {
    return writable;
  }

  /**
   * The kernel is about to get pages that do not come from the region. False if it must not,
   * because the pages need twins.
   */
  public boolean giveWithoutTwins() {
    long unused = give(0);
    return !writable;
  }

  /** The kernel may have pages from an earlier process, whose twins may be incomplete. */
  public void onInherited() {
    givenWithoutTwinsAt.accumulateAndGet(give(0), Math::max);
  }

  /** Records that the kernel gets pages, and returns the {@link #time}. */
  private long give(long bytes) {
    long now = time.get();
    givenAt.accumulateAndGet(now, Math::max);
    keptBytes.addAndGet(bytes);
    evictor.given(this);
    return now;
  }

  /** Fills pages of the kernel. */
  public void read(Region region, long offset, int length, TransferBuffer staging, ReadSink sink) {
    long now = give(length);
    if (!writable) {
      region.readPages(offset, length, staging, sink);
      return;
    }
    // The kernel does not have these pages now, so their old twins are useless. Without these
    // twins, a thread that drops pages with twins never waits for this read.
    forgetRange(offset, offset + length);
    int read;
    filling.incrementAndGet();
    try {
      // The twin must be exactly what the kernel gets, but a region's own memory may change
      // meanwhile. So both get the bytes of the staging buffer.
      read = ReadSink.readInto(region, offset, length, staging);
      // Not in the sink: the region may be locked there, and this waits for twin memory.
      if (!remember(now, offset, length, staging.address(), read)) {
        throw new FsException(Errno.ENOMEM, "no room for twins of inode " + inode);
      }
    } finally {
      filling.decrementAndGet();
    }
    sink.accept(staging.address(), read);
  }

  /**
   * Makes twins of the pages that a read returns. They become visible all at once, when the read
   * has its memory. Otherwise there would be a deadlock:
   *
   * <ul>
   *   <li>{@link TwinEvictor} drops one of these pages and waits for the read.
   *   <li>The read waits for memory that becomes free when pages are dropped.
   * </ul>
   *
   * @return whether all pages have got one
   */
  @CanIgnoreReturnValue
  private boolean remember(long now, long offset, int length, long bytes, int count) {
    long first = offset / PAGE;
    long[] given = new long[(int) ((offset + length - 1) / PAGE - first) + 1];
    evictor.take(this, given, PATIENCE);
    boolean complete = given[given.length - 1] != 0;
    for (int i = 0; i < given.length; i++) {
      if (given[i] == 0) {
        givenWithoutTwinsAt.accumulateAndGet(now, Math::max);
      } else {
        int from = (int) Math.min(count, (first + i) * PAGE - offset);
        int filled = Math.min(PAGE, count - from);
        Memory.copy(bytes + from, given[i], filled);
        if (filled < PAGE) {
          Memory.fill(given[i] + filled, PAGE - filled, (byte) 0);
        }
      }
    }
    put(first, given, now);
    evictor.give(given);
    return complete;
  }

  /** Stores the twins. Afterwards, the array has the memory that is no longer needed. */
  private synchronized void put(long first, long[] given, long now) {
    if (writable) {
      twins.put(first, given, now);
    }
  }

  private synchronized void forgetRange(long from, long to) {
    twins.forget(from / PAGE, (to - 1) / PAGE + 1, Long.MAX_VALUE, evictor);
  }

  /**
   * Writes pages that come back from the kernel. If a page has no twin, all its bytes are written.
   */
  public void write(Region region, long offset, TransferBuffer source, int position, int length) {
    writtenBack.set(true);
    PageRuns runs = RUNS.get();
    runs.clear();
    long bytes = source.address() + position;
    int done = 0;
    int at = 0;
    while (at < length) {
      int part = (int) Math.min(length - at, PAGE - (offset + at) % PAGE);
      compare(offset + at, bytes + at, part, at, runs);
      at += part;
      if (at == length || runs.room() < MOST_RUNS_OF_PAGE) {
        if (!runs.isEmpty()) {
          region.overwrite(offset, source, position, runs);
        }
        written(offset + done, bytes + done, at - done);
        done = at;
        runs.clear();
      }
    }
  }

  private synchronized void compare(long offset, long bytes, int length, int at, PageRuns runs) {
    long twin = twins.address(offset / PAGE);
    if (twin == 0) {
      runs.add(at, at + length);
      return;
    }
    int inPage = (int) (offset % PAGE);
    int zeroedFrom = twins.zeroedFrom(offset / PAGE) - inPage;
    PageDiff.add(twin + inPage, bytes, length, at, runs, zeroedFrom, PAGE - inPage);
  }

  /** Copies written bytes to the twins, so that the next comparison finds only later changes. */
  private synchronized void written(long offset, long bytes, int length) {

    int part;
    for (int at = 0; at < length; at += part) {
      int inPage = (int) ((offset + at) % PAGE);
      part = Math.min(length - at, PAGE - inPage);
      long page = (offset + at) / PAGE;
      long twin = twins.address(page);
      if (twin != 0) {
        Memory.copy(bytes + at, twin + inPage, part);
      }
    }
  }

  /**
   * A write has gone through the kernel's pages. The kernel keeps those that the write has filled,
   * although it never read them, so they get twins now.
   *
   * @param kept false if the pages are dropped at once; then only existing twins are updated
   */
  public void wroteThrough(long offset, long bytes, int length, boolean kept) {
    if (!kept) {
      written(offset, bytes, length);
      return;
    }
    long from = Math.min(offset + length, (offset + PAGE - 1) / PAGE * PAGE);
    long to = Math.max(from, (offset + length) / PAGE * PAGE);
    written(offset, bytes, (int) (from - offset));
    written(to, bytes + (to - offset), (int) (offset + length - to));
    if (to > from) {
      long now = give(to - from);
      forgetRange(from, to);
      remember(now, from, (int) (to - from), bytes + (from - offset), (int) (to - from));
    }
  }

  /** Takes over a twin that an earlier process had. */
  public void inherit(long page, long bytes, int zeroedFrom) {
    wroteThrough(page * PAGE, bytes, PAGE, true);
    synchronized (this) {
      twins.markZeroed(page, zeroedFrom);
    }
  }

  /** The kernel may zero these bytes. Until their pages are dropped, a zero there is no store. */
  public synchronized void mayBeZeroed(long from, long to) {
    twins.zeroed(from, to);
  }

  /**
   * To be called when the home has zeroed a range, before the kernel gets the answer.
   *
   * <p>After the answer, the kernel drops its pages in the range. Of pages that are only partly in
   * the range, it zeroes that part. Then a comparison with the twin cannot tell whether a byte was
   * never changed, or was zeroed and then stored again. So this method drops these pages before.
   * Pages that are read from now on have the zeros already.
   */
  public void zeroedAtHome(long from, long to) {
    if (mayBeKept()) {
      dropPart(from);
      dropPart(to);
    }
  }

  private void dropPart(long edge) {
    long start = edge / PAGE * PAGE;
    if (start != edge) {
      evictor.drop(this, start, start + PAGE);
    }
  }

  /** Whether pages have come back since the last call. */
  public boolean takeWrittenBack() {
    return writtenBack.getAndSet(false);
  }

  /** Whether the kernel may keep pages. */
  public boolean mayBeKept() {
    return givenAt.get() >= keptFrom.get();
  }

  /** Whether the kernel may have stores that it has not written back. */
  public boolean mayBeDirty() {
    return writable && mayBeKept();
  }

  /** Whether each page in the kernel has a twin, except for those that {@link #isBeingFilled}. */
  public boolean hasAllTwins() {
    return writable && givenWithoutTwinsAt.get() < keptFrom.get();
  }

  public boolean isBeingFilled() {
    return filling.get() > 0;
  }

  /** An estimate of what the kernel keeps. */
  public long keptBytes() {
    return keptBytes.get();
  }

  /**
   * The file before its outdated pages were dropped.
   *
   * @param run see {@link Region#appendRun}
   * @param settled whether the pages have all changes from before that run
   */
  public record Update(RegionStat file, long run, boolean settled) {}

  public @Nullable Update lastUpdate() {
    return lastUpdate;
  }

  public void onUpdated(Update update) {
    lastUpdate = update;
  }

  /** Counts a lock or unlock that needs the changed pages written back. Returns the count. */
  public long countLock() {
    return locks.incrementAndGet();
  }

  /** Leaves a lock's write-back until another host comes. False if one has come already. */
  public boolean tryDeferWriteBack() {
    if (visited) {
      return false;
    }
    deferred = true; // first, so that either this thread or onVisited writes back
    return !visited;
  }

  /** The write-back for {@link #onVisited} has ended. */
  public void endDeferral() {
    deferred = false;
  }

  public boolean hasDeferredWriteBack() {
    return deferred;
  }

  /** Another host attaches the region. */
  public void onVisited() {
    visited = true;
  }

  /** Another host may have the file open until this time, in nanoseconds. */
  public void borrowUntil(long nanos) {
    borrowedUntil = nanos;
  }

  public boolean isBorrowedAt(long nanos) {
    Long until = borrowedUntil;
    return until != null && until - nanos > 0;
  }

  /**
   * Has the kernel write back the changed pages, and keep them if it can. Waits as {@link #drop}
   * does. A failure is left for {@link #takeUnreported}.
   */
  public void writeBack(PageDropper kernel) {
    try {
      if (mayBeDirty() && !kernel.tryWriteBack(inode)) {
        drop(kernel);
      }
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        drop(kernel); // an unlock must not overtake the stores
      } else {
        unreported.set(e);
      }
    } finally {
      if (!writable) {
        kernel.endWriteBacks(inode); // the last writer may have left before it began
      }
    }
  }

  /** A failure of {@link #writeBack} that no close(2) has reported; null if there is none. */
  public @Nullable FsException takeUnreported() {
    return unreported.getAndSet(null);
  }

  /**
   * Drops the pages whose twins differ from the file, because another host has changed them. Waits
   * as {@link #drop} does.
   *
   * @param buffer whose capacity is a multiple of 64 KiB
   * @return the bytes that were dropped
   */
  public long dropChanged(Region region, TransferBuffer buffer) {
    long[] starts;
    synchronized (this) {
      starts = twins.blockStarts();
    }
    long dropped = 0;
    for (int next = 0; next < starts.length; ) {
      long first = starts[next];
      int count = 0;
      while (next < starts.length
          && starts[next] == first + count
          && count < buffer.capacity() / PAGE) {
        count += Twins.BLOCK_PAGES;
        next++;
      }
      int read = ReadSink.readInto(region, first * PAGE, count * PAGE, buffer);
      Memory.fill(buffer.address() + read, (long) count * PAGE - read, (byte) 0);
      BitSet changed = changed(first, count, buffer.address());
      for (int from = changed.nextSetBit(0); from >= 0; ) {
        int to = changed.nextClearBit(from);
        drop((first + from) * PAGE, (first + to) * PAGE);
        from = changed.nextSetBit(to);
      }
      dropped += (long) changed.cardinality() * PAGE;
    }
    return dropped;
  }

  /** Which of these pages may differ in the kernel from the bytes at an address. */
  private synchronized BitSet changed(long first, int count, long bytes) {
    BitSet changed = new BitSet(count);
    for (int i = 0; i < count; i++) {
      long twin = twins.address(first + i);
      if (twin != 0
          && (twins.zeroedFrom(first + i) < PAGE
              || !PageDiff.areEqual(twin, bytes + (long) i * PAGE, PAGE))) {
        changed.set(i);
      }
    }
    return changed;
  }

  /**
   * Has the kernel write back and drop all pages. Waits for homes; see {@link
   * PageDropper#dropPages} for who may call it.
   *
   * <p>The call is also needed if the kernel keeps no pages, because it makes the kernel ignore
   * answers to stat(2) that are under way. If two such answers cross, the kernel believes the one
   * that arrives first. If that is the older one, the kernel would refuse access beyond the size in
   * it.
   */
  public void drop(PageDropper kernel) {
    drop(kernel, 0, Long.MAX_VALUE);
  }

  /** Has the kernel write back and drop the pages of a range, through {@link TwinEvictor}. */
  public void drop(long from, long to) {
    evictor.drop(this, from, to);
  }

  public void drop(PageDropper kernel, long from, long to) {
    long now = time.incrementAndGet();
    kernel.dropPages(inode, from, to == Long.MAX_VALUE ? to : to - from);
    synchronized (this) {
      forget(from, to, now);
    }
    if (from == 0 && to == Long.MAX_VALUE) {
      keptFrom.accumulateAndGet(now, Math::max);
      keptBytes.set(0);
    }
  }

  /**
   * Has the kernel write back and drop one of the pages that it got the longest ago, and neighbours
   * that have twins. Returns false if no page has a twin.
   *
   * @param most the largest number of pages
   */
  boolean dropEldest(PageDropper kernel, int most) {
    long[] range;
    synchronized (this) {
      range = twins.eldest(most);
    }
    if (range == null) {
      return false;
    }
    drop(kernel, range[0] * PAGE, range[1] * PAGE);
    return true;
  }

  /** Forgets the twins of pages that begin in this range and that the kernel got before a time. */
  @GuardedBy("this")
  private void forget(long from, long to, long before) {
    twins.forget((from + PAGE - 1) / PAGE, (to - 1) / PAGE + 1, before, evictor);
  }
}
