package io.regionfs.fs.pages;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.PageDigest;
import io.regionfs.memory.ReadOnlyRegion;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.stream.LongStream;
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
 *   <li>It changes pages only for a descriptor that can read and write. So pages that it gets
 *       without one need no twins. The first such open drops them, or runs a {@link PageAdoption}.
 * </ul>
 *
 * <p>A page is <em>recorded</em> if it has a twin. While no program can store, a digest ({@link
 * ReadPages}) is enough. {@link OutdatedPages} keeps such a page while it is equal to the file's.
 *
 * <p>The monitor guards the records, and is never held during a wait. Pages are copied, compared
 * and digested without it, under a {@link Twins.Loan}. So the faults and write-backs of one file
 * run in parallel.
 */
public final class InodePages {
  /** No more than one page fault fetches. They are read again sooner than they are compared. */
  public static final long FEW_BYTES = 128 << 10;

  private static final int PAGE = KernelPage.BYTES;

  private static final Duration PATIENCE = Duration.ofSeconds(1);

  /** Evicted ranges up to this length come from random accesses, and have few changed pages. */
  private static final int SCATTERED_BYTES = 256 << 10;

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

  @GuardedBy("this")
  private final ReadPages digests;

  /** Where the kernel may have unrecorded pages of earlier opens, which this open has kept. */
  @GuardedBy("this")
  private ExtentSet earlier = new ExtentSet();

  /**
   * The READs in progress, whose pages may not be recorded yet, and the WRITEs, whose bytes may be
   * at the home but not in the twins yet.
   */
  @GuardedBy("this")
  private final List<Range> requests = new ArrayList<>(0);

  /** The pages that are being evicted. */
  private volatile List<Range> victims = List.of();

  private volatile boolean writable;

  /** As {@link #givenAt}, for pages without twins. */
  private final AtomicLong givenWithoutTwinsAt = new AtomicLong(-1);

  /** The bytes that the kernel has read since it last dropped all pages. */
  private final AtomicLong keptBytes = new AtomicLong();

  /** As {@link #givenAt}, for pages without digests. Earlier opens may have left some. */
  private final AtomicLong givenWithoutDigestsAt = new AtomicLong();

  /** As {@link #keptFrom}, for pages that are not recorded. */
  private final AtomicLong unrecordedFrom = new AtomicLong();

  /** As {@link #givenAt}, for pages with stores that the home has refused. */
  private final AtomicLong refusedAt = new AtomicLong(-1);

  private final AtomicBoolean writtenBack = new AtomicBoolean();
  private final AtomicLong locks = new AtomicLong();
  private volatile @Nullable FsException lastFailure;
  private volatile PageUpdate.@Nullable Seen lastUpdate;
  private volatile boolean deferred;
  private volatile boolean visited;
  private volatile @Nullable Long borrowedUntil;
  private volatile @Nullable Long sharedUntil;

  public InodePages(InodeId inode, TwinEvictor evictor) {
    this.inode = inode;
    this.evictor = evictor;
    this.digests = new ReadPages(evictor.roomForDigests);
    this.twins = new Twins(evictor.labelsOf(inode));
  }

  public InodeId inode() {
    return inode;
  }

  /** Programs may change pages from now on. */
  public void beginStores() {
    synchronized (this) {
      writable = true;
      if (mayBeKept()) {
        givenWithoutTwinsAt.accumulateAndGet(time.get(), Math::max);
      }
    }
    evictor.watch(this, true);
  }

  /**
   * No program can change pages any more, so their twins go.
   *
   * @param stillRead whether digests are to take their place
   */
  public void endStores(boolean stillRead) {
    long[] blocks;
    synchronized (this) {
      boolean recorded = areAllRecorded() && requests.isEmpty();
      writable = false;
      forgetDigests();
      if (stillRead && recorded) {
        givenWithoutDigestsAt.set(-1); // each twin stays until it has a digest
      }
      blocks = stillRead ? twins.blockStarts() : new long[0];
      lastFailure = null;
    }
    if (stillRead) {
      PageDigest digest = new PageDigest(PAGE);
      for (long first : blocks) {
        replaceByDigests(first, first + Twins.BLOCK_PAGES, digest);
      }
    }
    forgetTwins(0, Long.MAX_VALUE);
    evictor.watch(this, false);
  }

  private void replaceByDigests(long first, long end, PageDigest digest) {
    withTwins(
        first,
        end,
        loan -> {
          long[] made =
              LongStream.range(first, end).map(page -> digestOf(loan, page, digest)).toArray();
          synchronized (this) {
            for (long page = first; page < end; page++) {
              if (twins.address(page) != 0) { // else a READ has recorded it, or it was dropped
                boolean intact = twins.zeroedFrom(page) == PAGE;
                putDigests(
                    page,
                    new long[] {intact ? made[(int) (page - first)] : PageDigest.NONE},
                    time.get());
              }
            }
          }
        });
  }

  /** Runs work with the bytes of some pages' twins, without the monitor. It must not wait. */
  private void withTwins(long first, long end, Consumer<Twins.Loan> work) {
    Twins.Loan loan;
    synchronized (this) {
      loan = twins.lend(first, end);
    }
    try {
      work.accept(loan);
    } finally {
      endLoan(loan);
    }
  }

  private synchronized void endLoan(Twins.Loan loan) {
    twins.endLoan(loan, evictor);
  }

  public boolean isWritable() {
    return writable;
  }

  /**
   * Runs a read of pages that do not come from the region, unless they would need twins.
   *
   * @param read returns whether the kernel has got the pages
   */
  public boolean tryReadUnrecorded(long offset, int length, BooleanSupplier read) {
    long now = give(0);
    Range range = beginRequest(offset, length);
    try {
      boolean given = !writable && read.getAsBoolean();
      if (given) {
        recordByDigests(range, 0, 0, now);
      }
      return given;
    } finally {
      endRequest(range);
    }
  }

  private synchronized Range beginRequest(long offset, int length) {
    Range range = new Range(offset, offset + length);
    requests.add(range);
    return range;
  }

  private synchronized void endRequest(Range range) {
    requests.remove(range);
  }

  /**
   * The kernel is about to drop all pages, on no order of this object. Returns the time for {@link
   * #onUnrecordedDropped}.
   */
  public long onDroppingAll() {
    forgetDigests();
    keptBytes.set(0);
    return nextTime();
  }

  /** The pages are not recorded any more, unless they have twins. */
  public synchronized void forgetDigests() {
    givenWithoutDigestsAt.accumulateAndGet(time.get(), Math::max);
    digests.forget(0, Long.MAX_VALUE, Long.MAX_VALUE);
    earlier = new ExtentSet();
  }

  /** An open has kept the pages of earlier ones, which are within this size. */
  public void onEarlierKept(long size) {
    synchronized (this) {
      if (writable || (mayBeKept() && areAllRecorded()) || earlier.bytes() > 0) {
        return;
      }
      earlier = ExtentSet.of(0, size);
      givenWithoutDigestsAt.accumulateAndGet(time.get(), Math::max);
      lastUpdate = null;
    }
    var _ = give(size);
  }

  synchronized void forgetEarlierPages() {
    earlier = new ExtentSet();
  }

  synchronized ExtentSet earlierPages() {
    ExtentSet copy = new ExtentSet();
    earlier.forEach(0, writable ? 0 : Long.MAX_VALUE, copy::add);
    return copy;
  }

  /** The kernel may have pages from an earlier open or process, which may lack twins. */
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
  public void read(
      Region region, Range pages, TransferBuffer bounceBuffer, FetchedBytes ahead, ReadSink sink) {
    int length = (int) pages.length();
    long now = give(length);
    if (!writable && region instanceof ReadOnlyRegion) {
      givenWithoutDigestsAt.accumulateAndGet(now, Math::max);
      region.readPages(pages.from(), length, bounceBuffer, sink);
      return;
    }
    Range range = beginRequest(pages.from(), length);
    try {
      if (writable) {
        readWithTwins(region, range, bounceBuffer, ahead, sink, now);
      } else if (!ahead.tryRead(
          region, bounceBuffer, digesting(range, now, address -> true, sink))) {
        region.readPages(
            range.from(),
            length,
            bounceBuffer,
            digesting(range, now, address -> address == bounceBuffer.address(), sink));
      }
    } finally {
      endRequest(range);
    }
  }

  /**
   * @param isCopy whether the bytes at an address stay as they are during the call
   */
  private ReadSink digesting(Range range, long now, LongPredicate isCopy, ReadSink sink) {
    return sink.replacedBy((address, count) -> {
      recordByDigests(range, isCopy.test(address) ? address : 0, count, now);
      sink.accept(address, count);
    });
  }

  /**
   * @param bytes 0 for this host's own memory, which may change meanwhile and is cheap to read
   *     again
   */
  private void recordByDigests(Range range, long bytes, int count, long now) {
    long first = range.from() / PAGE;
    long[] made = new long[(int) ((range.to() - 1) / PAGE - first) + 1];
    if (bytes != 0 && range.from() % PAGE == 0) {
      new PageDigest(PAGE).ofBuffer(bytes, count, made);
    }
    putDigests(first, made, now);
  }

  /** The digests replace all other records of their pages. */
  private synchronized void putDigests(long first, long[] made, long now) {
    long from = first * PAGE;
    long to = (first + made.length) * PAGE;
    var _ = earlier.remove(from, to);
    if (!writable) {
      forgetTwins(from, to);
    }
    if (!digests.put(first, made, now)) {
      givenWithoutDigestsAt.accumulateAndGet(time.get(), Math::max);
    }
  }

  private void readWithTwins(
      Region region,
      Range range,
      TransferBuffer bounceBuffer,
      FetchedBytes ahead,
      ReadSink sink,
      long now) {
    int length = (int) (range.to() - range.from());
    // The kernel does not have these pages now, so their old twins are useless. Without these
    // twins, the thread that makes room for twins never waits for this read.
    forgetTwins(range.from(), range.to());
    // The twin must be exactly what the kernel gets, but a region's own memory may change
    // meanwhile. So both get the bytes of the staging buffer.
    ReadSink.Collector copy = new ReadSink.Collector(bounceBuffer);
    if (!ahead.tryRead(region, bounceBuffer, copy)) {
      region.read(range.from(), length, bounceBuffer, sink.replacedBy(copy));
    }
    int read = copy.count();
    // Not in the sink: the region may be locked there, and this waits for twin memory.
    if (!remember(now, range.from(), length, bounceBuffer.address(), read)) {
      throw new FsException(Errno.ENOMEM, "no room for twins of inode " + inode);
    }
    sink.accept(bounceBuffer.address(), read);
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
    // The kernel may have reclaimed a victim. Its eviction then waits for this read.
    boolean awaited = victims.stream().anyMatch(v -> v.from() < offset + length && offset < v.to());
    evictor.take(this, given, awaited ? Duration.ZERO : PATIENCE);
    boolean complete = given[given.length - 1] != 0;
    for (int i = 0; i < given.length; i++) {
      if (given[i] == 0) {
        givenWithoutTwinsAt.accumulateAndGet(now, Math::max);
      } else {
        int from = (int) Math.min(count, (first + i) * PAGE - offset);
        int filled = Math.min(PAGE, count - from);
        RawMemory.copy(bytes + from, given[i], filled);
        if (filled < PAGE) {
          RawMemory.fill(given[i] + filled, PAGE - filled, (byte) 0);
        }
      }
    }
    put(first, given, now);
    evictor.give(given);
    return complete;
  }

  /** See {@link PageDropper#retrieve}. */
  int retrieve(long offset, int length, ReadSink sink) {
    PageDropper kernel = evictor.kernel();
    return kernel == null ? -1 : kernel.retrieve(inode, offset, length, sink);
  }

  /** A {@link PageAdoption.Recorder} of the {@link #earlier} pages. */
  boolean adoptDigests(long offset, long bytes, int count) {
    PageDigest digest = new PageDigest(PAGE);
    long[] one = new long[1];
    for (long at = offset; at < offset + (long) count * PAGE; at += PAGE) {
      one[0] = digest.of(bytes + at - offset, PAGE);
      synchronized (this) {
        boolean unread = !writable && earlier.remove(at, at + PAGE) > 0;
        if (unread && !digests.put(at / PAGE, one, time.get())) {
          return false;
        }
      }
    }
    return true;
  }

  /** A {@link PageAdoption.Recorder} of the pages that have no twin. */
  boolean adoptTwins(long offset, long bytes, int count) {
    long now = give((long) count * PAGE);
    long[] given = new long[count];
    evictor.takeFree(given);
    for (int i = 0; i < count && given[i] != 0; i++) {
      RawMemory.copy(bytes + (long) i * PAGE, given[i], PAGE);
    }
    synchronized (this) {
      twins.putIfAbsent(offset / PAGE, given, now);
    }
    evictor.give(given);
    return evictor.hasRoom();
  }

  /** Stores the twins. Afterwards, the array has the memory that is no longer needed. */
  private synchronized void put(long first, long[] given, long now) {
    if (writable) {
      twins.put(first, given, now);
    } else {
      twins.forget(first, first + given.length, Long.MAX_VALUE, evictor);
      digests.forget(first, first + given.length, Long.MAX_VALUE);
      givenWithoutDigestsAt.accumulateAndGet(time.get(), Math::max);
    }
  }

  private synchronized void forgetTwins(long from, long to) {
    twins.forget(from / PAGE, (to - 1) / PAGE + 1, Long.MAX_VALUE, evictor);
  }

  /**
   * Writes pages that come back from the kernel. If a page has no twin, all its bytes are written.
   *
   * @param wordBytes all bytes of an aligned word of this size are written if one has changed
   */
  public void write(
      Region region, long offset, TransferBuffer source, int position, int length, int wordBytes) {
    writtenBack.set(true);
    long bytes = source.address() + position;
    ChangedBytes changed = compare(offset, bytes, length, wordBytes);
    whileWriting(
        offset,
        length,
        () -> {
          if (!changed.isEmpty()) {
            region.overwrite(offset, source, position, changed);
          }
          written(offset, bytes, length);
        });
  }

  /** Runs a write that brings bytes of the kernel's pages to the home, and then to the twins. */
  public void whileWriting(long offset, int length, Runnable write) {
    Range range = beginRequest(offset, length);
    try {
      write.run();
    } finally {
      endRequest(range);
    }
  }

  /** A write-back has failed. Its pages differ from the file, although their twins do not. */
  public void onStoresRefused(FsException why) {
    lastFailure = why;
    refusedAt.accumulateAndGet(time.get(), Math::max);
  }

  boolean hasRefusedStores() {
    return refusedAt.get() >= keptFrom.get();
  }

  private ChangedBytes compare(long offset, long bytes, int length, int wordBytes) {
    assert offset % wordBytes == 0;
    PageDiff diff = new PageDiff(length);
    forEachPage(
        offset,
        length,
        (at, part, twin, zeroedFrom) -> {
          if (twin == 0) {
            diff.addAll(at, part);
          } else {
            diff.compare(twin, bytes + at, part, at, zeroedFrom);
          }
        });
    return wordBytes == 1 ? diff.result() : diff.wordsOf(wordBytes);
  }

  /** Copies written bytes to the twins, so that the next comparison finds only later changes. */
  private void written(long offset, long bytes, int length) {
    forEachPage(
        offset,
        length,
        (at, part, twin, zeroedFrom) -> {
          if (twin != 0) {
            RawMemory.copy(bytes + at, twin, part);
          }
        });
  }

  private interface PageVisitor {
    /**
     * Gets the bytes of a request that lie in one page.
     *
     * @param at the position of the first one in the request
     * @param twin the address of that byte in the twin; 0 if the page has none
     * @param zeroedFrom as {@link Twins#zeroedFrom}, counted from that byte
     */
    void visit(int at, int length, long twin, int zeroedFrom);
  }

  private void forEachPage(long offset, int length, PageVisitor visitor) {
    if (length == 0) {
      return;
    }
    withTwins(
        offset / PAGE,
        (offset + length - 1) / PAGE + 1,
        loan -> {
          for (int at = 0, part; at < length; at += part) {
            long page = (offset + at) / PAGE;
            int inPage = (int) ((offset + at) % PAGE);
            part = Math.min(length - at, PAGE - inPage);
            long twin = loan.address(page);
            visitor.visit(at, part, twin == 0 ? 0 : twin + inPage, loan.zeroedFrom(page) - inPage);
          }
        });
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
      forgetTwins(from, to);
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
      drop(start, start + PAGE);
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

  /** The same for the page of one byte. */
  public synchronized boolean mayBeDirtyAt(long offset) {
    long page = offset / PAGE;
    return mayBeDirty()
        && (!areAllRecorded()
            || twins.address(page) != 0
            || requests.stream().anyMatch(r -> r.from() / PAGE <= page && page * PAGE < r.to()));
  }

  /**
   * Whether each page in the kernel is recorded, except for those of {@link #requestsInProgress}.
   */
  public synchronized boolean areAllRecorded() {
    return (writable ? givenWithoutTwinsAt : givenWithoutDigestsAt).get() < unrecordedFrom.get();
  }

  /**
   * A comparison says nothing about their pages. Another host may have seen such a write, and
   * restored the bytes that the twins still have.
   */
  synchronized List<Range> requestsInProgress() {
    return List.copyOf(requests);
  }

  /** The recorded pages, and the {@link #earlier} ones. The kernel may have reclaimed some. */
  public synchronized ExtentSet recorded() {
    ExtentSet recorded = new ExtentSet();
    earlier.forEach(0, Long.MAX_VALUE, recorded::add);
    LongStream.concat(twins.pages(), digests.pages())
        .forEach(page -> recorded.add(page * PAGE, (page + 1) * PAGE));
    return recorded;
  }

  /** Increments the {@link #time}. */
  long nextTime() {
    return time.incrementAndGet();
  }

  /** The kernel has no unrecorded page left that it got before this time. */
  public synchronized void onUnrecordedDropped(long before) {
    unrecordedFrom.accumulateAndGet(before, Math::max);
  }

  /** The first page of each group of neighbours in which some are recorded. */
  synchronized long[] recordedGroups() {
    return LongStream.concat(LongStream.of(twins.blockStarts()), digests.groupStarts()).toArray();
  }

  /** Takes the digest of a page; {@link PageDigest#NONE} if the kernel may have zeroed it. */
  interface DigestSink {
    void accept(long page, long digest);
  }

  /**
   * Passes on the digests of those pages that are recorded.
   *
   * @param end number of the page after the last
   */
  void digestsOf(long first, long end, PageDigest digest, DigestSink sink) {
    long[] known = new long[(int) (end - first)];
    Twins.Loan loan;
    synchronized (this) {
      for (int i = 0; i < known.length; i++) {
        known[i] = writable ? PageDigest.NONE : digests.digest(first + i);
      }
      loan = twins.lend(first, end);
    }
    try {
      for (long page = first; page < end; page++) {
        if (loan.address(page) != 0) {
          sink.accept(page, digestOf(loan, page, digest));
        } else if (known[(int) (page - first)] != PageDigest.NONE) {
          sink.accept(page, known[(int) (page - first)]);
        }
      }
    } finally {
      endLoan(loan);
    }
  }

  private static long digestOf(Twins.Loan loan, long page, PageDigest digest) {
    long twin = loan.address(page);
    return twin == 0 || loan.zeroedFrom(page) < PAGE ? PageDigest.NONE : digest.of(twin, PAGE);
  }

  /** Whether the kernel may keep more than {@link #FEW_BYTES}. */
  public boolean areMany() {
    return mayBeKept() && keptBytes() > FEW_BYTES;
  }

  /** An estimate of what the kernel keeps. */
  public long keptBytes() {
    return keptBytes.get();
  }

  PageUpdate.@Nullable Seen lastUpdate() {
    return lastUpdate;
  }

  void onUpdated(PageUpdate.Seen update) {
    lastUpdate = update;
  }

  /** Whether a {@link PageUpdate} has ended, from which on the home logs the changes. */
  public boolean wasUpdated() {
    return lastUpdate != null;
  }

  /** Whether one more poll is due for the last change. */
  public boolean isSettling() {
    PageUpdate.Seen last = lastUpdate;
    return last != null && !last.settled();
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
    return isBefore(nanos, borrowedUntil);
  }

  /** Another host may have the file open for writing until this time, in nanoseconds. */
  public void shareUntil(long nanos) {
    sharedUntil = nanos;
  }

  public boolean isSharedAt(long nanos) {
    return isBefore(nanos, sharedUntil);
  }

  private static boolean isBefore(long nanos, @Nullable Long end) {
    return end != null && end - nanos > 0;
  }

  /**
   * Has the kernel write back the changed pages, and keep them if it can. Waits as {@link #drop}
   * does. A failure is left for {@link #lastFailure}.
   */
  public void writeBack() {
    writeBack(Range.ALL, kernel -> kernel.tryWriteBack(inode));
  }

  /** The same for a range, also while a program holds the lock of the inode. */
  public void writeBack(Range range) {
    writeBack(range, kernel -> kernel.tryWriteBack(inode, range));
  }

  private void writeBack(Range range, Predicate<PageDropper> attempt) {
    PageDropper kernel = evictor.kernel();
    if (kernel == null) {
      return;
    }
    try {
      if (mayBeDirty() && !attempt.test(kernel)) {
        drop(range.from(), range.to());
      }
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        drop(range.from(), range.to()); // an unlock must not overtake the stores
      } else {
        FsException refusal = lastFailure; // the kernel has turned its EDQUOT into EIO
        lastFailure = refusal == null ? e : new FsException(refusal.errno(), e.detail(), e);
      }
    } finally {
      if (!writable) {
        kernel.endWriteBacks(inode); // the last writer may have left before it began
      }
    }
  }

  /** Of a write-back, since programs can store. Each failure is another object. */
  public @Nullable FsException lastFailure() {
    return lastFailure;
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
  public void drop() {
    drop(0, Long.MAX_VALUE);
  }

  /** The same for a range. */
  public void drop(long from, long to) {
    dropAndAwaitStores(List.of(new Range(from, to)));
  }

  private void dropAndAwaitStores(List<Range> ranges) {
    drop(ranges, kernel -> kernel.dropAndAwaitStores(inode, ranges));
  }

  /** As {@link #drop}, only so that the kernel reads the pages again. */
  public void dropStale(List<Range> ranges) {
    drop(ranges, kernel -> kernel.dropStale(inode, ranges));
  }

  /**
   * @param withStores drops the ranges, and returns false if pages may still come. Their twins then
   *     stay: without them, these pages would undo other hosts' stores.
   */
  private void drop(List<Range> ranges, Predicate<PageDropper> withStores) {
    PageDropper kernel = evictor.kernel();
    if (kernel == null || ranges.isEmpty()) {
      return;
    }
    long now = nextTime();
    boolean clean = !mayBeDirty();
    if (clean) {
      ranges.forEach(range -> kernel.dropUnchanged(inode, range));
      clean = !mayBeDirty(); // a program may have got a page meanwhile, and stored
    }
    if (clean || withStores.test(kernel)) {
      ranges.forEach(range -> onDropped(range.from(), range.to(), now));
    }
  }

  private void onDropped(long from, long to, long now) {
    synchronized (this) {
      forget(from, to, now);
    }
    if (from == 0 && to == Long.MAX_VALUE) {
      keptFrom.accumulateAndGet(now, Math::max);
      onUnrecordedDropped(now);
      forgetEarlierPages();
      keptBytes.set(0);
    }
  }

  /**
   * Has the kernel write back and drop the {@linkplain Twins#victims pages that give way} next.
   * Returns false if no page has a twin.
   *
   * @param most the largest number of pages
   */
  boolean evict(int most) {
    List<Range> ranges;
    synchronized (this) {
      ranges = twins.victims(most);
      victims = ranges;
    }
    if (ranges.isEmpty()) {
      return false;
    }
    for (Range range : ranges) {
      if (range.length() > SCATTERED_BYTES) {
        writeBack(range); // a drop would send a request for each changed page
      }
    }
    dropAndAwaitStores(ranges);
    victims = List.of();
    return true;
  }

  /**
   * Forgets the records of pages that begin in this range and that the kernel got before a time.
   */
  @GuardedBy("this")
  private void forget(long from, long to, long before) {
    twins.forget((from + PAGE - 1) / PAGE, (to - 1) / PAGE + 1, before, evictor);
    digests.forget((from + PAGE - 1) / PAGE, (to - 1) / PAGE + 1, before);
  }
}
