package io.regionfs.fuse.cache.pages;

import static io.regionfs.fuse.cache.pages.KernelFile.ANY;
import static io.regionfs.fuse.cache.pages.PageRequest.PAGE;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.data.ReadSink;
import io.regionfs.fuse.cache.pages.Kernel.Reach;
import io.regionfs.fuse.cache.pages.KernelFile.Flight;
import io.regionfs.fuse.cache.pages.KernelFile.Step;
import io.regionfs.fuse.cache.pages.KernelFile.Way;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Takes the steps that {@link KernelFile} asks for, before each answer that has a size or pages.
 * The requests differ in what the kernel holds meanwhile. A notice that might wait for that is sent
 * <em>aside</em>, by another thread. Thread-safe.
 */
public final class SizeKeeper {
  static final long PATIENT_NANOS = Duration.ofSeconds(2).toNanos();

  /** For a wait that may be for the waiting request itself. */
  private static final long BRIEF_NANOS = Duration.ofMillis(50).toNanos();

  private static final long POLL_NANOS = 200_000;

  private final KernelFile state;
  private final Kernel kernel;

  /** The READs that wait for a smaller size. The kernel takes none while it resizes the file. */
  private final AtomicInteger lowering = new AtomicInteger();

  /** Whether a write holds its page while it waits for the READs of earlier ones. */
  private volatile boolean writeWaits;

  SizeKeeper(KernelFile state, Kernel kernel) {
    this.state = state;
    this.kernel = kernel;
  }

  /** Answers a READ of pages, or returns the error for it. */
  @Nullable Errno read(
      PageRequest read, Consumer<ReadSink> pages, LongSupplier atHome, ReadSink out) {
    state.onRequestOf(read.thread(), true);
    if (state.hasTwins()) {
      state.reads.onBegun(read);
    }
    try {
      return read(new Reading(read, out), pages, atHome);
    } finally {
      state.reads.onEnded(read);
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
        reading.reached = kernel.reach(inode -> reading.shorten(inode, atHome)) == Reach.DONE;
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

    private void lengthen(Kernel.Inode inode) {
      observe(inode);
      Flight notice = state.raiseFor(read, end, since, kernel.now());
      if (notice != null) {
        reached = aside(() -> send(notice), () -> true);
        observe(inode);
        state.onRequestOf(read.thread(), true);
      }
    }

    void shorten(Kernel.Inode inode, LongSupplier atHome) {
      lowering.incrementAndGet();
      try {
        observe(inode);
        blocked =
            state.most() > end && !repeat(() -> lower(inode, atHome) > end || state.most() <= end);
      } finally {
        lowering.decrementAndGet();
      }
    }
  }

  /**
   * Gives the kernel the home's size, for a request that holds no page. One thread at a time.
   *
   * @param answered the size in the answer, or {@link KernelFile#UNKNOWN} if it has none
   * @return false if the kernel may still have a larger size, so that another attempt is due
   */
  boolean follow(LongSupplier atHome, long answered, int thread) {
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
        kernel.reach(inode -> lowered.set(repeat(() -> lower(inode, atHome) >= inode.size())));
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
    state.onInodeLocked(write.thread(), write.offset() >= state.most());
    if (write.offset() < state.most() && state.least() < Math.min(write.end(), state.most())) {
      Reach unused = kernel.reach(this::observe);
    }
    state.onCachedWrite(write.offset(), write.end(), write.thread(), kernel.now());
    state.forgetRises();
  }

  /**
   * Waits for the write-back of a page. Failing that, it drops the page, which may cause one. The
   * caller's own write may hold the page, so that wait is short.
   */
  void awaitWriteBackAt(long offset) {
    if (kernel.tryAwaitWriteBack(offset)) {
      return;
    }
    long start = kernel.now();
    aside(() -> kernel.drop(offset, offset + 1), () -> kernel.now() - start > BRIEF_NANOS);
  }

  /** Answers that write, which the home has. */
  public void answerCachedWrite(PageRequest write, Runnable updateTwins, Runnable answer) {
    if (state.reads.mayOverlap(write.offset(), write.end(), write.thread())) {
      dropWritten(write, write.offset(), write.end());
    }
    updateTwins.run();
    state.onTwinsWritten(write.end());
    answerGrowth(
        new Flight(Way.WRITE, write.end(), write.thread()),
        BRIEF_NANOS,
        from -> dropWritten(write, from, ANY),
        () -> {
          state.reads.clear();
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
    aside(
        () -> kernel.drop(lastPage, to),
        () -> !state.reads.isReadDuring(write.request(), lastPage));
  }

  /**
   * Serves a request whose size the kernel always takes.
   *
   * @param change makes the change, and returns the home's size after it
   */
  void set(
      boolean truncates,
      int thread,
      LongSupplier change,
      LongSupplier atHome,
      LongConsumer answer) {
    Flight cut = state.beginCut(Way.SET, thread);
    try {
      long found = change.getAsLong();
      if (truncates) {
        found = state.onTruncated(cut) ? atHome.getAsLong() : found;
        awaitNotices();
      }
      dropPageAt(found, truncates);
      Flight growth = new Flight(Way.WRITE, found, thread); // keeps padding out until the decision
      grow(growth, 0, BRIEF_NANOS, from -> dropAside(from, ANY, truncates));
      long size = state.decide(cut, found);
      state.onEnded(growth, false);
      raiseAside(size, truncates);
      answer.accept(size);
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
    if (size > state.least() && state.readable) {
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

  /** Runs a drop of all pages. */
  void dropAll(Runnable all) {
    drop(from -> all.run());
  }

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
  private long lower(Kernel.Inode inode, LongSupplier atHome) {
    Flight cut = state.beginCut(Way.ASK, 0);
    Runnable ask = null;
    try {
      long size = atHome.getAsLong();
      if (observe(inode) > size) {
        dropPageAt(size, true);
        ask = inode.asking(() -> state.sizeOf(cut), 1);
        ask(ask, cut, state.decide(cut, size));
        observe(inode);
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
  private long observe(Kernel.Inode inode) {
    watchFlights();
    synchronized (state) {
      long size = inode.size();
      state.onObserved(size);
      return size;
    }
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
    kernel.execute(
        () -> {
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
    boolean unused = kernel.await(new CompletableFuture<>(), pollNanos(start));
    return kernel.now() - start < PATIENT_NANOS;
  }

  private long pollNanos(long start) {
    return Math.max(POLL_NANOS, (kernel.now() - start) / 4);
  }
}
