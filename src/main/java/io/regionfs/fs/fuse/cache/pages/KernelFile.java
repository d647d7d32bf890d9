package io.regionfs.fs.fuse.cache.pages;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.ThreadState;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What the kernel has of one file: descriptors, pages and a size (decision 77). This state machine
 * only decides, in its caller's thread. It is given the time, and touches no byte of a page. {@link
 * KernelFileUpdater} carries out what it decides.
 *
 * <h2>Whether the pages are current (decision 44)</h2>
 *
 * <pre>
 *          confirm: all pages were dropped under a lease,
 *          or an open has found their version again
 *   STALE --------------------------------------------------&gt; CURRENT
 *     |   &lt;--------------------------------------------------    |
 *     |    revoke: the lease has ended, or this host has written |
 *     |                                                          |
 *     +----&gt; UNTRUSTED &lt;-----------------------------------------+
 *          distrust: the file may change under a lease
 * </pre>
 *
 * <p>Each revocation begins a new <em>generation</em>. Work that waits notes the generation first,
 * and its result counts only if that is still the same. In each state, some pages are treated
 * apart:
 *
 * <pre>
 * pages   are                           from                      until                 effect
 * final   all read after the seal       an open of a sealed file  the last close        they are never dropped
 * left    those of an ended mapping     its descriptor's close    an open, a new size   that open may keep them
 * stray   read without being current    a READ, the lease's end   their drop            dropped soon, for sendfile(2)
 * </pre>
 *
 * <h2>The size (decision 60)</h2>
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
 * <p>One monitor guards all of this, with {@link RecentReads} and {@link ZeroedWrites}. No method
 * waits for a request, a page or another host. Two calls leave the machine under its monitor,
 * because no event may come between them and their transition: {@link Twins#mayBeZeroed}, and the
 * look at the size in {@link #observe}.
 */
final class KernelFile {
  /** As {@link #most}: no size was seen. */
  static final long UNKNOWN = -1;

  /** As {@link #most}: any size is possible. As an offset: nowhere. */
  static final long ANY = Long.MAX_VALUE;

  /** As {@link #bytesStamp}: the bytes may be changing. */
  static final long NO_STAMP = -1;

  /** A thread of which nothing else is known has acted after this time. */
  static final long TAKING_NANOS = Duration.ofMillis(250).toNanos();

  /** For a reader that has been woken to look at the size. No request tells when it has. */
  static final long WAKING_NANOS = Duration.ofMillis(100).toNanos();

  /** A rise that so many threads have seen is long past. */
  private static final int MOST_THREADS = 1024;

  /** No more threads are recorded that may have mapped the file. */
  private static final int MOST_USERS = 16;

  private enum Trust {
    STALE,
    CURRENT,
    UNTRUSTED
  }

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

  /** One descriptor of the file. Guarded by the file's monitor. */
  static final class Open {
    final OpenFile file;
    final MappingEvidence evidence;
    final int opener;
    final boolean writes;

    /** Whether programs can change pages through it. */
    final boolean stores;

    private final boolean reads;

    /** Whether it depends on the size that the kernel knows. Any thread may look. */
    private volatile boolean reader;

    /** Whether it is a reader through the page cache. */
    private boolean cached;

    /** Whether the pages had twins before it was opened. */
    private boolean foundTwins;

    /**
     * @param flags of open(2)
     */
    Open(OpenFile file, int flags, int opener) {
      this.file = file;
      this.evidence = new MappingEvidence(opener);
      this.opener = opener;
      this.writes = (flags & LibC.O_ACCMODE) != 0;
      this.stores = (flags & LibC.O_ACCMODE) == LibC.O_RDWR;
      this.reads = (flags & LibC.O_WRONLY) == 0;
    }

    boolean isReader() {
      return reader;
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

  private final Twins twins;
  private final RecentReads reads = new RecentReads();
  private final ZeroedWrites zeroed = new ZeroedWrites();

  private final List<Open> opens = new ArrayList<>(1);

  /** Threads that have opened or locked the file. */
  private final List<Integer> users = new ArrayList<>(1);

  /** The descriptors through which programs can change pages. */
  private int storers;

  /** Those of them that are cached. Each direct read looks at this, without the monitor. */
  private volatile int cachedStorers;

  /** Whether a descriptor has been opened through which the kernel can get pages. */
  private boolean readable;

  private Trust trust = Trust.STALE;
  private long generation;

  /** As in {@link PageVersions}, of the file in this generation. */
  private long version = PageVersions.NONE;

  /** This host's requests in progress that may make the file longer. */
  private int changes;

  private long changesBegun;

  /** The small reads since the pages became current. */
  private int misses;

  private boolean sealed;
  private boolean finalPages;
  private @Nullable ExtentSet leftPages;
  private boolean strayPages;

  /** Whether stores into a mapping have changed the times, which the kernel may not know. */
  private boolean wasStoredInto;

  /** The attributes that the kernel was told last, while a reader depends on them. */
  private @Nullable Attributes told;

  /** The last attributes for the kernel, also while no reader depends on them. */
  private @Nullable Attributes answered;

  /** Whether a lock has corrected the size under a lease that has not ended since. */
  private boolean sizeFollowed;

  private final List<Flight> flights = new ArrayList<>(0);
  private final List<Drop> drops = new ArrayList<>(0);
  private final List<Rise> rises = new ArrayList<>(0);
  private long least;
  private long most = UNKNOWN;
  private long padding = ANY;
  private long dropsBegun;
  private long truncations;
  private boolean hasPages;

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

  // Descriptors

  synchronized void onOpened(Open open) {
    opens.add(open);
    open.foundTwins = hasTwins();
    storers += open.stores ? 1 : 0;
    readable |= open.reads;
    version = open.writes ? PageVersions.NONE : version;
    onUsedBy(open.opener);
  }

  /** The descriptor depends on the kernel's size from now on. Only the first call counts. */
  synchronized void onReading(Open open, boolean cached) {
    if (!open.reader) {
      open.reader = true;
      open.cached = cached;
      cachedStorers = cachedStorers + (cached && open.stores ? 1 : 0);
    }
  }

  synchronized void onClosed(Open open) {
    if (!opens.remove(open)) {
      return;
    }
    storers -= open.stores ? 1 : 0;
    cachedStorers = cachedStorers - (open.cached && open.stores ? 1 : 0);
    if ((open.reader || open.stores) && !hasReaders()) {
      told = null;
      strayPages = false;
    }
    if (opens.isEmpty()) {
      users.clear();
      finalPages = false;
    }
  }

  synchronized void onUsedBy(int thread) {
    if (users.size() <= MOST_USERS && !users.contains(thread)) {
      users.add(thread);
    }
  }

  /** The threads that have opened or locked the file; empty if they are not all known. */
  synchronized List<Integer> users() {
    return users.size() > MOST_USERS ? List.of() : List.copyOf(users);
  }

  synchronized boolean isOpen() {
    return !opens.isEmpty();
  }

  synchronized boolean isInUse() {
    return isOpen() || changes > 0;
  }

  synchronized boolean isWritable() {
    return first(open -> open.writes) != null;
  }

  synchronized boolean isReadable() {
    return readable;
  }

  synchronized boolean isMapped() {
    return first(open -> open.evidence.isMapped()) != null;
  }

  synchronized boolean hasReaders() {
    return first(open -> open.reader) != null;
  }

  synchronized long readers() {
    return opens.stream().filter(open -> open.reader).count();
  }

  synchronized boolean hasCachedReaders() {
    return first(open -> open.cached) != null;
  }

  boolean hasCachedStorers() {
    return cachedStorers > 0;
  }

  synchronized List<MappingEvidence> evidenceOfCachedReaders() {
    return opens.stream().filter(open -> open.cached).map(open -> open.evidence).toList();
  }

  /** False if a reader has to fail, which needs a READ. */
  synchronized boolean areReadersUsable() {
    return first(open -> open.reader && !open.file.isUsable()) == null;
  }

  /** An open file that depends on the kernel's size; null if there is none. */
  synchronized @Nullable OpenFile reader() {
    Open found = first(open -> open.reader);
    if (found == null && hasPages) {
      found = first(open -> open.stores);
    }
    return found == null ? null : found.file;
  }

  /** Pages that were read while nobody could change them have no twins. */
  synchronized boolean lacksTwinsFor(Open open) {
    return open.stores && !open.foundTwins;
  }

  private @Nullable Open first(Predicate<Open> wanted) {
    for (Open open : opens) {
      if (wanted.test(open)) {
        return open;
      }
    }
    return null;
  }

  // Whether the pages are current

  synchronized long generation() {
    return generation;
  }

  synchronized boolean isCurrent() {
    return trust == Trust.CURRENT;
  }

  synchronized boolean isUntrusted() {
    return trust == Trust.UNTRUSTED;
  }

  /** The rule of {@link PageCache}. */
  synchronized boolean allowsValidAttributes() {
    return isCurrent() || !hasCachedReaders();
  }

  /**
   * The kernel has dropped all pages under a lease. They are current from now on, unless a reader
   * has to fail: the kernel would answer it without asking.
   *
   * @param since the generation from before the lease was checked
   */
  synchronized void confirm(long since) {
    if (generation == since && trust == Trust.STALE && areReadersUsable()) {
      trust = Trust.CURRENT;
      misses = 0;
    }
  }

  /** The pages may be stale from now on. Returns whether they were current. */
  @CanIgnoreReturnValue
  synchronized boolean revoke() {
    boolean was = isCurrent();
    generation++;
    version = PageVersions.NONE;
    trust = was ? Trust.STALE : trust;
    return was;
  }

  /** As {@link #revoke}. Other hosts may change the size too. */
  synchronized boolean onLeaseEnded() {
    sizeFollowed = false;
    return revoke();
  }

  /** The file may change although this node has a lease, or the page cache is off. */
  synchronized void distrust() {
    trust = Trust.UNTRUSTED;
  }

  /**
   * An open for reading has found these attributes under a lease, in this generation.
   *
   * @param seen their version, as in {@link PageVersions}
   * @param isKept whether the kernel has the pages of that version
   */
  synchronized void onVersionSeen(Attributes file, long seen, long since, BooleanSupplier isKept) {
    sealed = file.isSealed();
    if (generation != since || isWritable()) {
      return;
    }
    // A later version may already have a loss whose recall is on its way.
    version = version == PageVersions.NONE ? seen : version;
    if (!isCurrent() && isKept.getAsBoolean()) {
      hasPages = true;
      metEnd = Math.min(metEnd, file.size());
      padding = Math.min(padding, file.size());
      confirm(since);
    }
  }

  /** Under the monitor, so that a recall forgets the version afterwards, or finds none. */
  synchronized void noteVersionIn(PageVersions versions, InodeId inode) {
    if (isCurrent() && version != PageVersions.NONE) {
      versions.put(inode, version);
    }
  }

  /** A request begins or has ended that may make the file longer. It revokes before it ends. */
  synchronized void onChanging(boolean begins) {
    changes += begins ? 1 : -1;
    changesBegun += begins ? 1 : 0;
  }

  /**
   * While this number and the lease last, only this host's write-backs change the file's bytes. A
   * number never comes back.
   */
  synchronized long bytesStamp() {
    return changes > 0 || isUntrusted() ? NO_STAMP : generation + changesBegun;
  }

  /** Counts a small read of current pages, and returns the count. */
  synchronized int countMiss() {
    return ++misses;
  }

  synchronized void forgetMisses() {
    misses = 0;
  }

  // Final, left and stray pages

  synchronized boolean isSealed() {
    return sealed;
  }

  /** The kernel has no page from before the file was sealed. */
  synchronized void onPagesFinal() {
    finalPages = true;
  }

  /**
   * Whether the pages must stay without a lease. They cannot be stale, and may be all that is left
   * of the file: a mapping would get SIGBUS. A reader that has to fail still needs a READ.
   */
  synchronized boolean hasFinalPages() {
    return finalPages && areReadersUsable();
  }

  /** A mapping ends. Programs map a file again to see what other hosts have stored. */
  synchronized void onPagesLeft(ExtentSet pages) {
    leftPages = pages;
  }

  synchronized boolean hasLeftPages() {
    return leftPages != null;
  }

  @CanIgnoreReturnValue
  synchronized @Nullable ExtentSet takeLeftPages() {
    ExtentSet left = leftPages;
    leftPages = null;
    return left;
  }

  /** Whether left pages can stay although the kernel lacks these attributes: only times are new. */
  synchronized boolean canLeftPagesStay(Attributes now) {
    return leftPages != null
        && answered != null
        && most == now.size()
        && answered.mode() == now.mode()
        && answered.uid() == now.uid()
        && answered.gid() == now.gid()
        && answered.links() == now.links();
  }

  synchronized void onStrayPages() {
    strayPages = hasReaders();
  }

  /** Returns whether the caller has to drop all pages now. */
  synchronized boolean takeStrayPages() {
    boolean due = strayPages && !hasFinalPages();
    strayPages &= !due;
    return due;
  }

  // Attributes

  /** The kernel is about to get attributes that it may discard, for a call of this thread. */
  synchronized void onAttributes(Attributes attributes, int thread) {
    answered = attributes;
    onRequestOf(thread, false);
    zeroed.onCallOf(thread);
  }

  /**
   * Lets attributes pass that were found under a lease, unless the kernel has to be corrected
   * first. The home shows the size of an own change before the pages are revoked, and the kernel
   * passes it to a program without taking it. A mapping of that size would raise SIGBUS.
   */
  synchronized boolean tryPassCurrent(Attributes attributes) {
    long size = attributes.size();
    boolean passes = changes == 0 && isCurrent() && size <= most && tryPass(size);
    if (passes) {
      onTold(attributes);
    }
    return passes;
  }

  synchronized @Nullable Attributes told() {
    return told;
  }

  @CanIgnoreReturnValue
  synchronized Attributes toldOr(Attributes older) {
    if (told == null) {
      onTold(older);
    }
    return Objects.requireNonNullElse(told, older);
  }

  synchronized void onTold(Attributes attributes) {
    told = reader() == null ? null : attributes;
  }

  synchronized boolean isSizeFollowed() {
    return sizeFollowed;
  }

  /**
   * @param leased whether a lock has corrected the size under a lease, from this generation on
   */
  synchronized void onSizeFollowed(boolean leased, long since) {
    sizeFollowed = leased && generation == since;
  }

  // Write-backs

  /** The kernel writes back stores into a mapping, up to this offset. */
  synchronized void onWriteBack(long end) {
    wasStoredInto = true;
    zeroed.onWriteBack(end);
  }

  synchronized boolean wasStoredInto() {
    return wasStoredInto;
  }

  synchronized boolean mayHaveMapping() {
    return wasStoredInto || isMapped();
  }

  /** Called before the answer to a close or a lock, which may have written pages back. */
  synchronized void onCallOf(int thread) {
    zeroed.onCallOf(thread);
  }

  /** Called for an FSYNC, which the kernel sends under the inode's lock. */
  synchronized void onSynced() {
    zeroed.onInodeLocked();
  }

  /** As {@link ZeroedWrites#tryAdmit}. */
  synchronized boolean tryAdmitCachedWrite(boolean suspect, int thread) {
    return zeroed.tryAdmit(suspect, thread);
  }

  // The size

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

  /** {@link #onReadEnded} must follow. */
  synchronized void onReadBegun(PageRequest read) {
    onRequestOf(read.thread(), true);
    if (hasTwins()) {
      reads.onBegun(read);
    }
  }

  synchronized void onReadEnded(PageRequest read) {
    reads.onEnded(read);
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

  /**
   * A request begins whose size the kernel always takes. Returns its cut.
   *
   * @param locked whether the kernel holds the inode's lock
   */
  synchronized Flight beginSet(boolean locked, int thread) {
    answered = null;
    if (locked) {
      onInodeLocked(thread, false);
    }
    return beginCut(Way.SET, thread);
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

  /** Called first for a write through the pages. Returns whether the size has to be observed. */
  synchronized boolean beginCachedWrite(PageRequest write) {
    onInodeLocked(write.thread(), write.offset() >= most);
    return write.offset() < most && least < Math.min(write.end(), most);
  }

  /** That write has changed pages before its request came. Its growth drops what this doubts. */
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
    forgetRises();
  }

  /** Whether a READ of another thread may have put older bytes into that write's pages. */
  synchronized boolean mayBeRefilled(PageRequest write) {
    return reads.mayOverlap(write.offset(), write.end(), write.thread());
  }

  /** Whether that write may hold the page with this byte. */
  synchronized boolean mayHold(PageRequest write, long offset) {
    return !reads.isReadDuring(write.request(), offset);
  }

  /** That write is about to be answered. */
  synchronized void endCachedWrite() {
    reads.clear();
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

  /**
   * Looks at the kernel's size, and returns it. It will discard the answers of {@link #tryPass}.
   */
  synchronized long observe(LongSupplier sizeInKernel) {
    long size = sizeInKernel.getAsLong();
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
    return size;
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
    return drops.isEmpty() ? padding : Math.min(padding, drops.getLast().from);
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
