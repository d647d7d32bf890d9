package io.regionfs.fuse.cache.pages;

import io.regionfs.posix.processes.ThreadState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One file's size and pages as the kernel has them (decision 60). This state machine is given the
 * time, makes no system call, and returns the {@link Step} that {@link SizeKeeper} has to take.
 *
 * <p>The kernel takes a size when some thread runs again, so the node knows only its bounds:
 *
 * <pre>
 * 0 ------------------- least ------- most ------- padding -------
 *   the kernel zeroes   | the kernel's |           | pages may have zeros
 *   no byte here        | size         |           | that nobody wrote
 * </pre>
 *
 * <ol>
 *   <li><b>The size never grows into padding.</b> Padding is dropped first, and a READ that ends
 *       below {@code most} waits until the size is lowered.
 *   <li><b>No page has bytes that the kernel may zero unnoticed.</b> A READ with twins that ends
 *       beyond {@code least} waits until the size is raised. Bytes that lie beyond it all the same
 *       become padding, and their twins take no zero for a store.
 * </ol>
 *
 * <pre>
 * event                   least             most                 padding
 * a growth is granted     -                 up                   none below the size
 * the kernel has taken it up                -                    -
 * a cut is decided        down              -                    from its size on
 * the size is observed    it, or a cut's    it, or a growth's    -
 * a READ is admitted      -                 -                    from its end, or least
 * a drop has ended        -                 -                    only that of later READs
 * </pre>
 *
 * <p>The other fields are why a bound cannot be moved yet, or why more bytes are in doubt:
 *
 * <pre>
 * field          holds                          begins with           ends with            effect
 * flights        sizes on their way             a grant, a cut        the kernel takes it  keep least and most apart
 * drops          padding that is being dropped  beginDrop             its or a later end   still counts as padding
 * dropsBegun     the number of the last drop    -                     -                    orders the drops
 * truncations    a count of this host's         -                     -                    what was read before is read again
 * emptying       opens with O_TRUNC             their answer          their return         least is 0 for a READ with twins
 * unprepared     an answer that is no flight    tryPass               an observed size     the same
 * leftOverUntil  pages beyond a lowered size    an observed size      their drop           a short READ drops them first
 * metEnd         where a READ has met the end   that READ             a growth beyond it   a READ behind it sets heldUntil
 * heldUntil      a reader may hold padding      a READ behind metEnd  WAKING_NANOS         a growth beyond metEnd waits
 * rises          sizes before others' growth    its notice            a lock, TAKING_NANOS a cached write may zero from there
 * reads          READs beside a cached write    a READ with twins     that write's answer  their pages are doubted or dropped
 * storers        descriptors that can store     their open            their close          without any, rule 2 is off
 * hasPages       whether any page can exist     a READ, cached write  -                    until then, a cut leaves no padding
 * readable       whether READs can come         an open for reading   -                    until then, a resize needs no notice
 * </pre>
 *
 * <p>All methods are synchronized, and none waits.
 */
final class KernelFile {
  /** As {@link #most}: no size was seen. */
  static final long UNKNOWN = -1;

  /** As {@link #most}: any size is possible. As an offset: nowhere. */
  static final long ANY = Long.MAX_VALUE;

  /** A thread of which nothing else is known has acted after this time. */
  static final long TAKING_NANOS = Duration.ofMillis(250).toNanos();

  /** For a reader that has been woken to look at the size. No request tells when it has. */
  static final long WAKING_NANOS = Duration.ofMillis(100).toNanos();

  /** A rise that so many threads have seen is long past. */
  private static final int MOST_THREADS = 1024;

  /** After each step but the first two, the caller asks again. */
  enum Step {
    PROCEED,
    /** Fail the READ. The kernel hides that, and asks for the needed pages one by one. */
    REFUSE,
    /** This host has truncated the file meanwhile: read the home again. */
    REREAD,
    DROP_PADDING,
    LOWER,
    RAISE,
    /** For the end of a cut, or for a reader that may hold padding. */
    WAIT
  }

  /** How a size reaches the kernel. After a <em>cut</em>, the kernel zeroes what lies beyond it. */
  enum Way {
    /** Only raises it. */
    NOTICE,
    /** The answer to a write. Only raises it. */
    WRITE,
    /** A cut by the answer to SETATTR, LINK or CREATE. The kernel always takes it. */
    SET,
    /** A cut by the answer to the node's own GETATTR. Only lowers it, and may be discarded. */
    ASK
  }

  /** A size on its way to the kernel. Guarded by the file's monitor. */
  static final class Flight {
    final Way way;

    /** The thread in which the kernel takes it; 0 if that is not known. */
    volatile int thread;

    /** {@link #ANY} for a cut that is not decided. */
    private long size;

    /** Of a growth: the size that no cut has undone. Of a cut: the largest growth meanwhile. */
    private long assured;

    /** Whether nothing else can have given the kernel so large a size. */
    private boolean alone;

    /** Of a write whose thread has long been waiting for a page, which a READ may hold. */
    private boolean stalled;

    private boolean taken;
    private @Nullable Long sentAt;
    private long firstTicks = Long.MAX_VALUE;

    Flight(Way way, long size, int thread) {
      this.way = way;
      this.size = size;
      this.thread = thread;
    }

    private boolean isCut() {
      return way == Way.SET || way == Way.ASK;
    }

    boolean isAnswer() {
      return way == Way.SET || way == Way.WRITE;
    }
  }

  /** Padding that is being dropped. */
  record Drop(long from, long number) {}

  /** A growth by another host, and the threads that have sent a request since. */
  private record Rise(long from, long at, Set<Integer> seenBy) {}

  /** Is told, under the monitor, of bytes that the kernel may zero. */
  interface Twins {
    void mayBeZeroed(long from, long to);
  }

  final RecentReads reads = new RecentReads();

  /** Whether a descriptor has been opened through which the kernel can get pages. */
  volatile boolean readable;

  private final Twins twins;
  private final List<Flight> flights = new ArrayList<>(0);
  private final List<Drop> drops = new ArrayList<>(0);
  private final List<Rise> rises = new ArrayList<>(0);
  private long least;
  private long most = UNKNOWN;
  private long padding = ANY;
  private long dropsBegun;
  private long truncations;
  private boolean hasPages;

  /** The descriptors through which programs can change pages. */
  private int storers;

  /** The opens with O_TRUNC that may still set the size to 0. */
  private int emptying;

  /** Whether an answer that is no {@link Flight} may still change the size. */
  private boolean unprepared;

  /** Below this offset there may be pages beyond the size, from before it was lowered. */
  private long leftOverUntil;

  /** Where a READ has met the end of the file since the size has last grown. */
  private long metEnd = ANY;

  /** Until then a reader may hold the padding at {@link #metEnd}, even if that is dropped. */
  private @Nullable Long heldUntil;

  KernelFile(Twins twins) {
    this.twins = twins;
  }

  synchronized long least() {
    return least;
  }

  synchronized long most() {
    return most;
  }

  synchronized boolean hasPages() {
    return hasPages;
  }

  synchronized boolean hasTwins() {
    return storers > 0;
  }

  /** Whether an answer with this size changes nothing, whenever the kernel takes it. */
  synchronized boolean isExactly(long size) {
    return least == size && most == size && emptying == 0;
  }

  synchronized List<Flight> flights() {
    return List.copyOf(flights);
  }

  synchronized void countStorers(int more) {
    storers += more;
    assert storers >= 0;
  }

  /** The kernel may have this size already. */
  synchronized void mayBe(long size) {
    most = Math.max(most, size);
  }

  /** Lets an answer with this size pass unprepared, unless that could zero a page with a twin. */
  synchronized boolean tryPass(long size) {
    if (!isExactly(size)) {
      if (hasPages && hasTwins()) {
        return false;
      }
      unprepared = true;
      mayBe(size);
      mayFall(size);
    }
    return true;
  }

  /** The kernel has a size and pages from an earlier process. */
  synchronized void onInherited() {
    hasPages = true;
    most = ANY;
    padding = 0;
  }

  /** The kernel has pages from earlier opens, in which the file had this size too. */
  synchronized void onPagesKept(long size) {
    hasPages = true;
    metEnd = Math.min(metEnd, size);
    padding = Math.min(padding, size);
  }

  /** An open with O_TRUNC is about to be answered, or has returned to its program. */
  synchronized void onEmptying(boolean begins) {
    emptying += begins ? 1 : -1;
    truncations += begins ? 1 : 0;
    mayFall(0);
  }

  /** Called before the home is read. Returns the {@code since} of other methods. */
  synchronized long begin(boolean readsPages) {
    hasPages |= readsPages;
    if (readsPages && hasTwins() && (emptying > 0 || unprepared)) {
      mayFall(0);
    }
    return truncations;
  }

  /**
   * Decides on the answer to a READ.
   *
   * @param count the bytes that the file has in the range
   * @param reached false if the node cannot correct the size, which is then left to the kernel
   */
  synchronized Step admit(PageRequest read, int count, long since, boolean reached, long now) {
    long end = read.offset() + count;
    boolean early = count < read.length();
    if (lowestPadding() != ANY && read.offset() > metEnd) {
      heldUntil =
          now + WAKING_NANOS; // a reader holds its earlier pages while it waits for this one
    }
    // It would hold an empty page too. Of several short answers, only the first gives a size.
    if (read.isReadAhead() && (reached ? read.leavesEmptyPage(count) : early)) {
      return Step.REFUSE;
    }
    if (early && reached && (end < most || hasLeftOversAfter(read))) {
      return Step.LOWER;
    }
    long safe = reached ? least : Math.min(floor(), Math.max(least, most));
    if (hasTwins() && count > 0 && safe < end) {
      if (reached && least < highestFor(read, end, now)) {
        return since == truncations ? Step.RAISE : Step.REREAD;
      }
      doubt(Math.max(safe, read.offset()), end);
    }
    if (early) {
      mayFall(end);
      metEnd = Math.min(metEnd, end);
      padding = Math.min(padding, end);
      flights.forEach(flight -> resume(flight, now));
    }
    return Step.PROCEED;
  }

  /** How far a READ may raise the size. It can wait neither for a drop nor for a cut. */
  private long highestFor(PageRequest read, long end, long now) {
    boolean blocked = lowestPadding() < read.offset() || isHeld(now);
    return Math.min(Math.min(end, floor()), blocked ? most : ANY);
  }

  /** For {@link Step#RAISE}: the notice to send, or null if none is due any more. */
  synchronized @Nullable Flight raiseFor(PageRequest read, long end, long since, long now) {
    long size = highestFor(read, end, now);
    if (since != truncations || size <= least) {
      return null;
    }
    Flight notice = new Flight(Way.NOTICE, size, 0);
    grant(notice, now);
    return notice;
  }

  synchronized boolean hasLeftOversAfter(PageRequest read) {
    return read.end() < leftOverUntil;
  }

  synchronized void onDroppedAfter(PageRequest read) {
    leftOverUntil = Math.min(leftOverUntil, read.end());
  }

  /**
   * Decides on a growth. After {@link Step#PROCEED} it is in flight.
   *
   * @param awaitsCuts false if a cut may itself be waiting for the caller
   */
  synchronized Step grow(Flight growth, long since, boolean awaitsCuts, long now) {
    if (growth.way == Way.NOTICE && since != truncations) {
      return Step.REREAD;
    }
    if (awaitsCuts && floor() < growth.size) {
      return Step.WAIT;
    }
    if (lowestPadding() < growth.size) {
      return Step.DROP_PADDING;
    }
    if (growth.size > metEnd && isHeld(now)) {
      return Step.WAIT;
    }
    grant(growth, now);
    return Step.PROCEED;
  }

  private void grant(Flight growth, long now) {
    assert !growth.isCut() && !flights.contains(growth);
    for (Flight other : flights) {
      other.alone &= growth.size < other.size;
      other.assured = other.isCut() ? Math.max(other.assured, growth.size) : other.assured;
    }
    growth.alone = growth.size > most;
    growth.assured = Math.min(growth.size, floor());
    if (growth.alone && growth.way == Way.NOTICE && hasTwins()) {
      rises.removeIf(rise -> now - rise.at > TAKING_NANOS);
      rises.add(new Rise(most, now, new HashSet<>()));
    }
    flights.add(growth);
    most = Math.max(most, growth.size);
    metEnd = growth.size > metEnd ? ANY : metEnd;
    assert isConsistent();
  }

  /** Called before the home is asked for the size of a cut. */
  synchronized Flight beginCut(Way way, int thread) {
    Flight cut = new Flight(way, ANY, thread);
    for (Flight other : flights) {
      if (way == Way.ASK && other.way == Way.SET && !other.taken) {
        cut.assured = Math.max(cut.assured, other.assured); // it would raise the size again
      }
    }
    flights.add(cut);
    return cut;
  }

  /** The home has made this host's truncation. Returns whether the file may have grown since. */
  synchronized boolean onTruncated(Flight cut) {
    truncations++;
    boolean grown = cut.assured > 0;
    cut.assured = 0;
    return grown;
  }

  /** Returns the size of a cut. It includes the growth since its beginning, which reads rely on. */
  synchronized long decide(Flight cut, long atHome) {
    assert cut.isCut() && cut.size == ANY;
    cut.size = Math.max(atHome, cut.assured);
    mayFall(cut.size);
    if (hasPages && cut.size < most) {
      doubt(cut.size, ANY);
    }
    assert isConsistent();
    return cut.size;
  }

  synchronized long sizeOf(Flight flight) {
    return Math.max(flight.size, flight.assured);
  }

  /** Whether the kernel may still be about to take this size. */
  synchronized boolean isPending(Flight flight) {
    return !flight.taken && flights.contains(flight);
  }

  /** A write has changed pages before its request came. Its growth drops what this doubts. */
  synchronized void onCachedWrite(long offset, long end, int thread, long now) {
    hasPages = true;
    // It has zeroed the gap from the size that it saw. A READ may have filled that meanwhile.
    for (Rise rise : rises) {
      if (rise.from < offset
          && now - rise.at <= TAKING_NANOS
          && !rise.seenBy.contains(thread)
          && reads.mayOverlap(rise.from, offset, thread)) {
        doubt(rise.from, offset);
      }
    }
    // A write-back of the last page zeroes the new bytes, until the kernel has the new size.
    boolean refillsLastPage = offset < most && most % PageRequest.PAGE != 0;
    if (least < end && (lowestPadding() < end || refillsLastPage)) {
      doubt(Math.max(offset, least), end);
    }
  }

  /** That write has given its pages new twins. */
  synchronized void onTwinsWritten(long end) {
    if (floor() < end) {
      doubt(floor(), end);
    }
  }

  /** The kernel has locked the inode for a request, so all earlier changes have ended. */
  synchronized void onInodeLocked(int thread, boolean mayContinueWrite) {
    for (int i = flights.size() - 1; i >= 0; i--) {
      Flight flight = flights.get(i);
      if (flight.isAnswer() && flight.size != ANY) {
        onEnded(flight, !(mayContinueWrite && flight.thread == thread));
      }
    }
  }

  /** No write is under way that has seen an earlier size. */
  synchronized void forgetRises() {
    rises.clear();
  }

  /** A request of this thread is being served, so its earlier change has ended. */
  synchronized void onRequestOf(int thread, boolean mayContinueWrite) {
    for (int i = flights.size() - 1; i >= 0 && thread != 0; i--) {
      Flight flight = flights.get(i);
      if (flight.isAnswer() && flight.thread == thread) {
        onEnded(flight, !mayContinueWrite);
      }
    }
    rises.removeIf(rise -> rise.seenBy.add(thread) && rise.seenBy.size() > MOST_THREADS);
  }

  synchronized void onSent(Flight answer, long now) {
    answer.sentAt = now;
  }

  /** Draws conclusions from what a flight's thread was doing, at this time or later. */
  synchronized void onSeen(Flight flight, ThreadState thread, long at) {
    Long sentAt = flight.sentAt;
    if (flight.isAnswer() && (sentAt == null || at - sentAt < 0)) {
      return;
    }
    // The kernel sets the size before it locks a page.
    flight.taken |= thread.isBlocked() && flight.way != Way.WRITE;
    if (sentAt != null) {
      flight.firstTicks = Math.min(flight.firstTicks, thread.userTicks());
      boolean overdue =
          (flight.way == Way.WRITE || thread.equals(ThreadState.HIDDEN))
              && at - sentAt > TAKING_NANOS;
      if (overdue && thread.isBlocked()) {
        flight.stalled = true;
      } else if (overdue || thread.isAsleep() || thread.userTicks() - flight.firstTicks > 1) {
        onEnded(flight, false);
      }
    }
  }

  /**
   * @param proved whether the kernel has certainly taken the size
   */
  synchronized void onEnded(Flight flight, boolean proved) {
    resume(flight, 0);
    if (flights.remove(flight) && proved && !flight.isCut() && !flight.taken) {
      least = Math.max(least, flight.assured);
    }
    assert isConsistent();
  }

  /** The kernel has this size, and will discard the answers of {@link #tryPass}. */
  synchronized void onObserved(long size) {
    leftOverUntil = Math.max(leftOverUntil, most);
    unprepared = false;
    least = Math.min(size, floor());
    most = size;
    for (Flight flight : flights) {
      flight.taken |= flight.alone && size >= flight.size;
      if (!flight.taken && !flight.stalled && flight.way != Way.ASK) {
        most = Math.max(most, flight.size == ANY ? 0 : flight.size);
      }
    }
    assert isConsistent();
  }

  /** Called before the pages from the result's offset on are dropped. */
  synchronized Drop beginDrop() {
    Drop drop = new Drop(lowestPadding(), ++dropsBegun);
    drops.add(drop);
    padding = ANY;
    return drop;
  }

  synchronized void onDropped(Drop drop) {
    drops.removeIf(earlier -> earlier.number <= drop.number);
  }

  private void resume(Flight write, long now) {
    if (write.stalled) {
      write.stalled = false;
      write.sentAt = now;
      mayBe(write.size);
    }
  }

  private void doubt(long from, long to) {
    padding = Math.min(padding, from);
    twins.mayBeZeroed(from, to);
  }

  private void mayFall(long size) {
    least = Math.min(least, size);
    for (Flight flight : flights) {
      flight.assured = flight.isCut() ? flight.assured : Math.min(flight.assured, size);
    }
  }

  /** The smallest size of a cut in flight. */
  private long floor() {
    long floor = ANY;
    for (Flight flight : flights) {
      floor = flight.isCut() ? Math.min(floor, flight.size) : floor;
    }
    return floor;
  }

  private long lowestPadding() {
    return drops.isEmpty() ? padding : Math.min(padding, drops.get(drops.size() - 1).from);
  }

  private boolean isHeld(long now) {
    return heldUntil != null && heldUntil - now > 0;
  }

  private boolean isConsistent() {
    return least >= 0
        && least <= Math.min(floor(), Math.max(0, most))
        && flights.stream()
            .allMatch(one -> one.isCut() || one.taken || one.stalled || one.size <= most);
  }
}
