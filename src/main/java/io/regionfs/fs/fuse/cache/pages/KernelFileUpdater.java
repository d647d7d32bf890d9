package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.fs.fuse.cache.pages.KernelFile.ANY;
import static io.regionfs.fs.fuse.cache.pages.PageRequest.PAGE;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.KeptPages;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.pages.Kernel.Reach;
import io.regionfs.fs.fuse.cache.pages.KernelFile.Flight;
import io.regionfs.fs.fuse.cache.pages.KernelFile.Open;
import io.regionfs.fs.fuse.cache.pages.KernelFile.Step;
import io.regionfs.fs.fuse.cache.pages.KernelFile.Way;
import io.regionfs.fs.pages.FetchedBytes;
import io.regionfs.memory.ReadSink;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out in the kernel what one file's {@link KernelFile} decides, before each answer that has
 * a size or pages.
 *
 * <p>The steps run concurrently, each in the thread of its request: a drop waits for READs, and a
 * READ for notices. The requests differ in what the kernel holds meanwhile. A notice that might
 * wait for that is sent <em>aside</em>, by another thread.
 *
 * <p>Dropping pages makes the kernel discard every answer to a GETATTR that is under way, also the
 * one that this is done for. So what these answers would change reaches the kernel by a
 * <em>correction</em>. Corrections take turns, so an older size never replaces a newer one. They
 * wait for READs and WRITEs, which therefore never wait for the turn.
 *
 * <p>By itself, the kernel drops all pages on three occasions. Those of a large mapping have to
 * stay, and {@link KeptPages} drops the outdated ones instead:
 *
 * <pre>
 * the kernel drops all pages at    so the node
 * an open                          answers with FOPEN_KEEP_CACHE
 * mmap(2) of a direct descriptor   makes the descriptor a cached one
 * attributes with a new mtime      has the kernel discard them
 * </pre>
 */
public final class KernelFileUpdater {
  private static final Logger LOG = LoggerFactory.getLogger(KernelFileUpdater.class);

  static final long PATIENT_NANOS = Duration.ofSeconds(2).toNanos();

  /** For a wait that may be for the waiting request itself. */
  private static final long BRIEF_NANOS = Duration.ofMillis(50).toNanos();

  private static final long POLL_NANOS = 200_000;

  private static final int ATTEMPTS_FOR_RIGHTS = 20;

  /** Each takes two seconds. They outlast the lease of a host for which the other program waits. */
  private static final int ATTEMPTS_FOR_READ = 45;

  private static final Duration PAUSE_FOR_READ = Duration.ofMillis(10);

  final InodeId inode;
  final KernelFile state;
  final Kernel kernel;
  private final FileSystem fileSystem;

  /** Held during a correction. Reentrant. */
  private final Lock turn;

  /** The READs that wait for a smaller size. The kernel takes none while it resizes the file. */
  private final AtomicInteger lowering = new AtomicInteger();

  /** Whether a write holds its page while it waits for the READs of earlier ones. */
  private volatile boolean writeWaits;

  /** Made for the first READ that could profit. */
  private final AtomicReference<@Nullable ReadAhead> readAhead = new AtomicReference<>();

  KernelFileUpdater(InodeId inode, FileSystem fileSystem, Kernel kernel, Lock turn) {
    this.inode = inode;
    this.fileSystem = fileSystem;
    this.kernel = kernel;
    this.turn = turn;
    this.state = new KernelFile((from, to) -> kept().onMayBeZeroed(inode, from, to));
  }

  /** Whether the kernel may use its pages without asking. */
  boolean isTrusted() {
    return isLeased() && state.isCurrent(); // in this order: a revocation precedes a later lease
  }

  /** Whether the file has a mapping whose pages follow the changes. Does not wait. */
  boolean isFollowed() {
    return state.isMapped() && kept().areFollowed(inode);
  }

  private boolean isLeased() {
    return fileSystem.leasedNanos(inode) > 0;
  }

  private KeptPages kept() {
    return fileSystem.keptPages();
  }

  // READs

  /** Only for a cached descriptor, whose open has checked that a lease covers the bytes. */
  FetchedBytes fetchedFor(PageRequest read, Fetchers fetchers) {
    return (region, staging, sink) -> {
      long size = state.most();
      if (size <= fetchers.buffers.pieceBytes() || !region.needsTransfers()) {
        return false;
      }
      if (readAhead.get() == null) {
        readAhead.compareAndSet(null, new ReadAhead(fetchers));
      }
      return Objects.requireNonNull(readAhead.get())
          .tryRead(read, new ReadAhead.Source(region, leasedStamp(), size), staging, sink);
    };
  }

  /** The stamp is read on both sides, because a revocation precedes a later lease. */
  private long leasedStamp() {
    long stamp = state.bytesStamp();
    return isLeased() && stamp == state.bytesStamp() ? stamp : KernelFile.NO_STAMP;
  }

  /** Answers a READ of pages, or returns the error for it. */
  @Nullable Errno read(
      PageRequest read, Consumer<ReadSink> pages, LongSupplier atHome, ReadSink out) {
    state.onReadBegun(read);
    try {
      return read(new Reading(read, out), pages, atHome);
    } finally {
      state.onReadEnded(read);
    }
  }

  private @Nullable Errno read(Reading reading, Consumer<ReadSink> pages, LongSupplier atHome) {
    PageRequest read = reading.read;
    while (true) {
      reading.since = state.begin(true);
      long known = state.most();
      pages.accept(reading);
      if (reading.step == Step.PROCEED || reading.step == Step.REFUSE) {
        return reading.step == Step.REFUSE ? Errno.EAGAIN : null;
      }
      if (reading.step == Step.LOWER && reading.end < known) { // or the file has grown meanwhile
        reading.reached = kernel.reach(opened -> reading.shorten(opened, atHome)) == Reach.DONE;
      }
      if (reading.blocked) {
        return Errno.EINTR; // releases the pages; the kernel or the program reads again
      }
      if (reading.step == Step.LOWER && state.hasLeftOversAfter(read)) {
        aside(() -> kernel.drop(read.end(), ANY), () -> writeWaits);
        state.onDroppedAfter(read);
      }
    }
  }

  private final class Reading implements ReadSink {
    final PageRequest read;
    final ReadSink out;
    Step step = Step.REREAD;
    boolean reached = true;
    boolean blocked;
    long since;
    long end;

    Reading(PageRequest read, ReadSink out) {
      this.read = read;
      this.out = out;
    }

    @Override
    public void accept(long address, int count) {
      end = read.offset() + count;
      while ((step = state.admit(read, count, since, reached, kernel.now())) == Step.RAISE) {
        reached = kernel.reach(this::lengthen) == Reach.DONE && reached;
      }
      if (step == Step.PROCEED) {
        out.accept(address, count);
      }
    }

    private void lengthen(Kernel.Inode opened) {
      observe(opened);
      Flight notice = state.raiseFor(read, end, since, kernel.now());
      if (notice != null) {
        reached = aside(() -> send(notice), () -> true);
        observe(opened);
        state.onRequestOf(read.thread(), true);
      }
    }

    void shorten(Kernel.Inode opened, LongSupplier atHome) {
      lowering.incrementAndGet();
      try {
        observe(opened);
        blocked =
            state.most() > end && !repeat(() -> lower(opened, atHome) > end || state.most() <= end);
      } finally {
        lowering.decrementAndGet();
      }
    }
  }

  // Corrections

  /** Called before the kernel gets attributes of the open file that it may discard. EINTR. */
  void beforeAttributes(Attributes attributes, int thread) {
    long size = attributes.size();
    boolean hidesTimes = state.wasStoredInto() && isFollowed();
    state.onAttributes(attributes, thread);
    if (state.reader() == null) {
      // A mapping may follow, and needs the size even if another answer overtakes this one.
      if (state.isReadable() && size > state.least()) {
        raise(size, state.begin(false));
      }
      if (state.tryPass(size)) {
        return;
      }
    } else if (!hidesTimes && isLeased() && state.tryPassCurrent(attributes)) {
      return;
    }
    try {
      var _ = tryCorrect(null, attributes, thread); // or the kernel asks again
      if ((hidesTimes && isTrusted()) || kept().tryFollowTimes(inode)) {
        kernel.discardAnswers(); // for a new mtime the kernel would drop all pages
      }
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("Inode {} has attributes, but no bytes: {}", inode, e.getMessage());
      if (!state.tryPass(size)) {
        kernel.discardAnswers();
      }
    }
  }

  /**
   * Leaves the kernel with the home's size and bytes for a read. That holds no lock of the kernel,
   * so it can wait for the program that is in the way. EINTR; EIO if that takes too long.
   */
  void correctForRead(OpenFile reading, int thread) {
    var _ = toldOrAsked();
    for (int attempt = 1; !tryCorrect(reading, null, thread); attempt++) {
      if (attempt == ATTEMPTS_FOR_READ) {
        LOG.warn("A read of inode {} fails: the kernel does not take its new size", inode);
        throw new FsException(Errno.EIO, "the kernel keeps the old size of inode " + inode);
      }
      kernel.sleep(PAUSE_FOR_READ); // that program may be waiting for the turn, and must get it
    }
  }

  /** A lock is granted. A mapping would raise SIGBUS or lose stores beyond an outdated size. */
  void acquireSize(OpenFile open, int thread) {
    if (state.hasPages()) {
      boolean leased = isLeased();
      if (!leased || !state.isSizeFollowed()) {
        long generation = state.generation();
        boolean followed = tryFollowSize(open, thread);
        state.onSizeFollowed(leased && followed, generation);
      }
      state.forgetRises();
    }
  }

  /** Makes the kernel's size at least the home's. May drop the last page. */
  boolean tryFollowSize(OpenFile open, int thread) {
    try {
      if (state.reader() == null) {
        long since = state.begin(false);
        raise(open.stat().size(), since);
        return true;
      }
      return isTrusted() || tryCorrect(thread);
    } catch (FsException e) {
      LOG.debug("The size of inode {} is not known: {}", inode, e.getMessage());
      return false;
    }
  }

  /**
   * Brings the pages up to date for an open that can store, and gives them twins. Returns false if
   * the kernel has to drop them. EINTR.
   *
   * @param left the pages of an ended mapping
   */
  boolean tryUpdateToStore(@Nullable ExtentSet left, int thread) {
    takeTurn();
    try {
      if (!tryCorrect(thread)) {
        return false;
      }
      ExtentSet cached = new ExtentSet();
      kernel.discardAnswers();
      long size = state.least();
      if (state.isExactly(size)) { // else the kernel may zero a page that has got its twin
        kept().cached(inode).forEach(0, size, cached::add);
        if (left != null) {
          left.forEach(0, size, cached::add);
        }
      }
      return kept().tryUpdateToStore(inode, cached);
    } catch (FsException e) {
      LOG.debug("The pages of inode {} cannot stay: {}", inode, e.getMessage());
      return false;
    } finally {
      turn.unlock();
    }
  }

  /** Ends a descriptor. Waits for a correction or a fetch that may be using its file. */
  void close(Open open) {
    if (open.evidence.isMapped() && isFollowed()) {
      state.onPagesLeft(kept().cached(inode));
    }
    if (!open.isReader() && !open.stores) {
      state.onClosed(open);
    } else {
      turn.lock();
      try {
        state.onClosed(open);
      } finally {
        turn.unlock();
      }
    }
    ReadAhead fetched = readAhead.get();
    if (fetched != null && !state.isOpen()) {
      fetched.onLastClose();
    }
  }

  /** Drops the pages that sendfile(2) must not find, if there are any. */
  void dropStrayPages() {
    if (state.takeStrayPages()) {
      dropAll(kernel::dropAllAndAwaitWriteBacks);
    }
  }

  /** Corrects only the size. */
  boolean tryCorrect(int thread) {
    return tryCorrect(null, null, thread);
  }

  /**
   * Leaves the kernel with the home's size. Meanwhile no reader can be closed. EINTR.
   *
   * @param reading the open file whose read follows, for which the pages are renewed; or null
   * @param latest the attributes in the answer, whose mode and owner the kernel gets; or null
   * @return false if the size is not corrected yet. The pages are then not current
   */
  private boolean tryCorrect(@Nullable OpenFile reading, @Nullable Attributes latest, int thread) {
    takeTurn();
    try {
      OpenFile reader = reading != null ? reading : state.reader();
      if (reader == null) {
        return true;
      }
      long generation = state.generation();
      boolean leased = isLeased();
      if (latest != null) {
        imposeRights(latest);
      }
      long answered = latest == null ? KernelFile.UNKNOWN : latest.size();
      if (!follow(() -> reader.stat().size(), answered, thread)) {
        return false;
      }
      if (reading != null && renewPages() && leased) {
        state.confirm(generation);
      }
      return true;
    } finally {
      turn.unlock();
    }
  }

  private void takeTurn() {
    FsException.lockUnlessInterrupted(turn, "the file's pages are updated");
  }

  /** Leaves no outdated page. Returns whether the pages may become current. */
  private boolean renewPages() {
    if (state.hasFinalPages()) {
      kernel.discardAnswers();
      return true;
    }
    if (isFollowed() && state.areReadersUsable() && kept().tryUpdateByLog(inode)) {
      kernel.discardAnswers();
      return false; // the kernel would then take new times, and drop all pages
    }
    dropAll(() -> dropFrom(0));
    return true;
  }

  private void dropAll(Runnable all) {
    kept().onDroppingAll(inode);
    drop(from -> all.run());
  }

  private void imposeRights(Attributes now) {
    Attributes was = state.told();
    state.onTold(now);
    if (was != null
        && (was.mode() != now.mode() || was.uid() != now.uid() || was.gid() != now.gid())) {
      Reach reach =
          kernel.reach(
              opened -> opened.asking(toldOrAsked(), () -> ANY, ATTEMPTS_FOR_RIGHTS).run());
      if (reach == Reach.LATE) {
        state.onTold(was); // so that the next answer tries again
      }
    }
  }

  /** Only a whole answer can shorten a file. An earlier process may have given the last one. */
  private Attributes toldOrAsked() {
    Attributes known = state.told();
    return known != null ? known : state.toldOr(fileSystem.attributes(inode));
  }

  static Attributes withSize(Attributes file, long size) {
    return file.size() == size
        ? file
        : file.with(new RegionStat(size, file.allocatedBytes(), file.mtime(), file.ctime()));
  }

  /**
   * Gives the kernel the home's size, for a request that holds no page.
   *
   * @param answered the size in the answer, or {@link KernelFile#UNKNOWN} if it has none
   * @return false if the kernel may still have a larger size, so that another attempt is due
   */
  private boolean follow(LongSupplier atHome, long answered, int thread) {
    boolean lowered;
    state.onRequestOf(thread, false);
    long since;
    long size;
    do {
      since = state.begin(false);
      long known = state.most();
      // After a truncation, both may be from before it.
      size = answered >= 0 && answered == known && since == 0 ? known : atHome.getAsLong();
      lowered = size >= known || tryLower(atHome);
    } while (!raise(size, since));
    state.onRequestOf(thread, false);
    if (answered >= 0 && !state.isExactly(answered)) {
      kernel.discardAnswers(); // no request would tell when the kernel has zeroed the rest
    }
    return lowered;
  }

  /** Where the inode can never be reached, the size is left to the kernel's own correction. */
  private boolean tryLower(LongSupplier atHome) {
    AtomicBoolean lowered = new AtomicBoolean();
    Reach reach =
        kernel.reach(opened -> lowered.set(repeat(() -> lower(opened, atHome) >= opened.size())));
    return lowered.get() || reach == Reach.IMPOSSIBLE;
  }

  /** Makes the size at least this, unless this host has truncated the file since. */
  @CanIgnoreReturnValue
  boolean raise(long size, long since) {
    Flight notice = new Flight(Way.NOTICE, size, 0);
    boolean granted = grow(notice, since, PATIENT_NANOS, this::dropFrom);
    if (granted) {
      send(notice);
    }
    return granted;
  }

  // Writes

  /** Runs the write-back of stores into a mapping. Its answer follows. */
  void writeBack(long from, long to, Runnable write) {
    state.onWriteBack(to);
    try {
      write.run();
    } finally {
      ReadAhead fetched = readAhead.get();
      if (fetched != null) {
        fetched.onWrittenBack(from, to);
      }
    }
  }

  /** Answers a write that ends here and holds no page. */
  public void answerWrite(long end, int thread, Runnable answer) {
    answerGrowth(new Flight(Way.WRITE, end, thread), PATIENT_NANOS, this::dropFrom, answer);
  }

  public void answerAllocation(long end, int thread, Runnable answer) {
    raiseAside(end, false);
    answerGrowth(
        new Flight(Way.WRITE, end, thread), 0, from -> dropAside(from, ANY, false), answer);
  }

  /** Called first for a write through the pages. */
  public void beforeCachedWrite(PageRequest write) {
    if (state.beginCachedWrite(write)) {
      Reach _ = kernel.reach(this::observe);
    }
    state.onCachedWrite(write.offset(), write.end(), write.thread(), kernel.now());
  }

  /**
   * Called next. Returns whether the kernel may have lost the write's bytes ({@link ZeroedWrites}).
   * May wait for a write-back of the last page.
   *
   * @param bytes the address of its data
   */
  public boolean mustBeRepeated(PageRequest write, long bytes) {
    long end = state.least();
    long from = Math.max(write.offset(), end);
    long to = Math.min(write.end(), (end + PAGE - 1) & -PAGE);
    boolean suspect =
        from < to
            && kernel.zeroesAtWriteBack()
            && state.mayHaveMapping()
            && areZeros(bytes + from - write.offset(), to - from);
    if (suspect) {
      awaitWriteBackAt(end);
    }
    return !state.tryAdmitCachedWrite(suspect, write.thread());
  }

  private static boolean areZeros(long address, long count) {
    return LongStream.range(address, address + count).allMatch(at -> RawMemory.getByte(at) == 0);
  }

  /**
   * Waits for the write-back of a page. Failing that, it drops the page, which may cause one. The
   * caller's own write may hold the page, so that wait is short.
   */
  private void awaitWriteBackAt(long offset) {
    if (kernel.tryAwaitWriteBack(offset)) {
      return;
    }
    long start = kernel.now();
    aside(() -> kernel.drop(offset, offset + 1), () -> kernel.now() - start > BRIEF_NANOS);
  }

  /** Answers that write, which the home has. */
  public void answerCachedWrite(PageRequest write, Runnable updateTwins, Runnable answer) {
    if (state.mayBeRefilled(write)) {
      dropWritten(write, write.offset(), write.end());
    }
    updateTwins.run();
    state.onTwinsWritten(write.end());
    answerGrowth(
        new Flight(Way.WRITE, write.end(), write.thread()),
        BRIEF_NANOS,
        from -> dropWritten(write, from, ANY),
        () -> {
          state.endCachedWrite();
          answer.run();
        });
  }

  /** The write holds its last page if it covers a part of it, and the kernel lacks the rest. */
  private void dropWritten(PageRequest write, long from, long to) {
    long lastPage = (write.end() - 1) & -PAGE;
    if (from < lastPage) {
      writeWaits = true;
      aside(() -> kernel.drop(from, lastPage), () -> false);
      writeWaits = false;
    }
    aside(() -> kernel.drop(lastPage, to), () -> state.mayHold(write, lastPage));
  }

  // Requests that set the size

  /**
   * Serves a request whose size the kernel always takes: SETATTR, LINK, or CREATE of an old file.
   *
   * @param locked whether the kernel holds the inode's lock
   * @param change makes the change, and returns the attributes after it
   */
  void set(
      boolean locked,
      boolean truncates,
      int thread,
      Supplier<Attributes> change,
      Consumer<Attributes> answer) {
    Flight cut = state.beginSet(locked, thread);
    try {
      Attributes changed = change.get();
      long found = changed.size();
      if (truncates) {
        state.revoke(); // the answer leaves no valid attributes
        found = state.onTruncated(cut) ? fileSystem.attributes(inode).size() : found;
        awaitNotices();
      }
      dropPageAt(found, truncates);
      Flight growth = new Flight(Way.WRITE, found, thread); // keeps padding out until the decision
      grow(growth, 0, BRIEF_NANOS, from -> dropAside(from, ANY, truncates));
      long size = state.decide(cut, found);
      state.onEnded(growth, false);
      raiseAside(size, truncates);
      answer.accept(withSize(changed, size));
      state.onSent(cut, kernel.now());
    } catch (RuntimeException e) {
      state.onEnded(cut, false);
      throw e;
    }
  }

  /**
   * The kernel would wait for a READ to finish the truncation, and that READ for a smaller size.
   */
  private void awaitNotices() {
    long start = kernel.now();
    for (Flight flight : state.flights()) {
      while (flight.way == Way.NOTICE && state.isPending(flight) && pause(start)) {
        watchFlights();
      }
    }
  }

  /**
   * When an answer extends the file, the kernel zeroes the new range. Others may have filled it.
   */
  private void raiseAside(long size, boolean truncates) {
    if (size > state.least() && state.isReadable()) {
      raiseInResize(size, truncates);
    }
  }

  /** As {@link #raise}, while the kernel waits for the answer to a change of the size. */
  void raiseInResize(long size, boolean truncates) {
    Flight notice = new Flight(Way.NOTICE, size, 0);
    if (grow(notice, state.begin(false), BRIEF_NANOS, from -> dropAside(from, ANY, truncates))) {
      aside(() -> send(notice), () -> true);
    }
    state.forgetRises();
  }

  // Steps

  private void answerGrowth(Flight growth, long patience, LongConsumer dropFrom, Runnable answer) {
    grow(growth, 0, patience, dropFrom);
    answer.run();
    state.onSent(growth, kernel.now());
  }

  @CanIgnoreReturnValue
  private boolean grow(Flight growth, long since, long patience, LongConsumer dropFrom) {
    long start = kernel.now();
    for (long now = start; ; now = kernel.now()) {
      Step step = state.grow(growth, since, now - start < patience, now);
      if (step == Step.DROP_PADDING) {
        drop(dropFrom);
      } else if (step == Step.WAIT) {
        pause(start);
        watchFlights();
      } else {
        return step == Step.PROCEED;
      }
    }
  }

  private void send(Flight notice) {
    notice.thread = kernel.currentThread();
    try {
      kernel.raise(state.sizeOf(notice));
    } finally {
      state.onEnded(notice, true);
    }
  }

  /** Tries once to lower the size to the home's, and returns the home's. */
  private long lower(Kernel.Inode opened, LongSupplier atHome) {
    Flight cut = state.beginCut(Way.ASK, 0);
    Runnable ask = null;
    try {
      long size = atHome.getAsLong();
      if (observe(opened) > size) {
        dropPageAt(size, true);
        ask = opened.asking(toldOrAsked(), () -> state.sizeOf(cut), 1);
        ask(ask, cut, state.decide(cut, size));
        observe(opened);
      }
      return size;
    } finally {
      if (ask == null) {
        state.onEnded(cut, false);
      }
    }
  }

  /** The kernel sets the size first, and then waits for the pages that are being read. */
  private void ask(Runnable stat, Flight cut, long size) {
    aside(
        () -> {
          stat.run();
          state.onEnded(cut, false);
          dropFrom(size); // the twins there ignore zeros, also if the answer was discarded
        },
        () -> true);
  }

  @CanIgnoreReturnValue
  private long observe(Kernel.Inode opened) {
    watchFlights();
    return opened.observeFor(state);
  }

  private void watchFlights() {
    for (Flight flight : state.flights()) {
      long before = kernel.now();
      state.onSeen(flight, kernel.stateOf(flight.thread), before);
    }
  }

  private void drop(LongConsumer dropFrom) {
    KernelFile.Drop drop = state.beginDrop();
    dropFrom.accept(drop.from());
    state.onDropped(drop);
  }

  private void dropFrom(long from) {
    kernel.drop(from, ANY);
  }

  /**
   * Before the kernel takes a smaller size. It would zero the rest of that page under a reader that
   * waits for the next one, and copies both when the file has grown again.
   */
  private void dropPageAt(long size, boolean truncates) {
    if (state.hasPages() && size < state.most() && size % PAGE != 0) {
      dropAside(size, size + 1, truncates);
    }
  }

  /** During a truncation the kernel writes no changed page back. */
  private void dropAside(long from, long to, boolean truncates) {
    aside(() -> kernel.drop(from, to), () -> lowering.get() > 0 || (truncates && state.hasTwins()));
  }

  /**
   * Has another thread call the kernel. Returns false if that takes too long.
   *
   * @param mayBeHeld the wait ends when that thread has to wait for a page
   */
  @CanIgnoreReturnValue
  private boolean aside(Runnable call, BooleanSupplier mayBeHeld) {
    AtomicInteger caller = new AtomicInteger();
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    kernel.execute(() -> {
      caller.set(kernel.currentThread());
      call.run();
      done.complete(true);
    });
    long start = kernel.now();
    while (!kernel.await(done, pollNanos(start))
        && !(kernel.stateOf(caller.get()).isBlocked() && mayBeHeld.getAsBoolean())) {
      if (kernel.now() - start > PATIENT_NANOS) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether an attempt has succeeded in time. EINTR. */
  @CanIgnoreReturnValue
  private boolean repeat(BooleanSupplier attempt) {
    for (long start = kernel.now(); !attempt.getAsBoolean(); ) {
      if (Thread.currentThread().isInterrupted()) {
        throw new FsException(Errno.EINTR, "interrupted while the kernel's size was lowered");
      }
      if (!pause(start)) {
        return false;
      }
    }
    return true;
  }

  /** Returns false when the wait that began at this time has lasted too long. */
  @CanIgnoreReturnValue
  private boolean pause(long start) {
    var _ = kernel.await(new CompletableFuture<>(), pollNanos(start));
    return kernel.now() - start < PATIENT_NANOS;
  }

  private long pollNanos(long start) {
    return Math.max(POLL_NANOS, (kernel.now() - start) / 4);
  }
}
