package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.metadata.LossMark;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What lost stores mean for the programs that have one file open here (decision 16). While its mark
 * {@linkplain LossMark#blocksFile blocks the file}, reads and releases fail.
 *
 * <p>An unmarked file costs no call. The attributes at the open say whether the file is blocked,
 * and the service tells all nodes of a new mark before its command returns. Only then, and once
 * after this node may have missed recalls, does a read ask. So nobody has to be told of a mark's
 * end. While no recall can reach this node, it goes by what it knows.
 *
 * <p>Thread-safe. No lock is held during a call.
 */
public final class FileLosses {
  private static final Logger LOG = LoggerFactory.getLogger(FileLosses.class);

  /**
   * What all files of a node share.
   *
   * @param dropPages has the kernel drop a file's pages, and waits a moment at most
   */
  record Host(
      LostStoreMarks marks, LossNotices notices, RecallEras eras, Consumer<InodeId> dropPages) {}

  private enum State {
    UNBLOCKED,
    /** The file was blocked, and the kernel may have zeros in place of the lost stores. */
    FOUND_AT_OPEN,
    /** The file was blocked, and the kernel has been told. */
    BLOCKED
  }

  /** Compared by identity, so that an answer cannot replace what was heard after its question. */
  static final class Knowledge {
    private final State state;

    /** The one of {@link RecallEras} in which the file was found unblocked. */
    private final long era;

    private Knowledge(State state, long era) {
      this.state = state;
      this.era = era;
    }
  }

  /** The moment before the service is asked. */
  record Question(Knowledge known, long era) {}

  private final Host host;
  private final InodeId id;
  private final AtomicReference<Knowledge> knowledge =
      new AtomicReference<>(new Knowledge(State.UNBLOCKED, RecallEras.NONE));

  /** The service sends no recall to the node that sets a mark, and its reply may come late. */
  private final AtomicInteger marksUnderWay = new AtomicInteger();

  /** How often the service has said that the file is blocked. */
  private final AtomicLong blockings = new AtomicLong();

  /** The last failed write-back of which the writers have a notice. */
  private final AtomicReference<@Nullable FsException> noticed = new AtomicReference<>();

  @GuardedBy("this")
  private @Nullable Set<LossNotices.Writer> writers;

  FileLosses(Host host, InodeId id) {
    this.host = host;
    this.id = id;
  }

  private Knowledge known() {
    return Objects.requireNonNull(knowledge.get());
  }

  Question question() {
    return new Question(known(), host.eras.current());
  }

  /** Takes the attributes with which the file is opened. Does not wait. */
  void learn(Question asked, Attributes file) {
    if (file.storage().lacksStores() || host.marks.isPending(id)) {
      knowledge.updateAndGet(known ->
          new Knowledge(
              known.state == State.BLOCKED ? State.BLOCKED : State.FOUND_AT_OPEN, RecallEras.NONE));
    } else if (asked.known.state == State.UNBLOCKED) {
      knowledge.compareAndSet(asked.known, new Knowledge(State.UNBLOCKED, asked.era));
    }
  }

  /** Whether the file was blocked when this node last heard of it. Does not wait. */
  public boolean mayBeBlocked() {
    return known().state != State.UNBLOCKED;
  }

  /** The service says that the file is blocked. The caller has the pages dropped. */
  void onBlocked() {
    blockings.incrementAndGet();
    knowledge.set(new Knowledge(State.BLOCKED, RecallEras.NONE));
    notifyWriters(failure(Errno.EIO));
  }

  /** To be asked before an operation that may wait for another host's buffered writes. */
  public long blockings() {
    return blockings.get();
  }

  public boolean wasBlockedSince(long before) {
    return blockings.get() != before;
  }

  /** EIO if the file has got a mark during that operation. Does not wait. */
  public void requireUnblockedSince(long before) {
    if (wasBlockedSince(before)) {
      throw failure(Errno.EIO);
    }
  }

  /** A write-back has failed. Returns when other hosts fail, unless the service is silent. */
  public void onStoresLost(FsException why, LossMark mark) {
    int blocks = mark.blocksFile() ? 1 : 0;
    marksUnderWay.addAndGet(blocks);
    try {
      host.marks.mark(id, mark);
      if (mark.blocksFile()) {
        knowledge.set(new Knowledge(State.BLOCKED, RecallEras.NONE));
      }
    } finally {
      marksUnderWay.addAndGet(-blocks);
    }
    noticed.set(why);
    notifyWriters(why);
  }

  /** Whether a mark of {@link #onStoresLost} outlives this process. */
  public boolean isMarkCommitted() {
    return !host.marks.isPending(id);
  }

  /** The file was truncated to nothing. Any other size may keep a place of lost stores. */
  void onEmptied() {
    host.marks.clear(id);
    host.notices.remove(id);
  }

  private void notifyWriters(FsException why) {
    List<LossNotices.Writer> now;
    synchronized (this) {
      now = writers == null ? List.of() : List.copyOf(writers);
    }
    if (!now.isEmpty()) {
      host.notices.add(id, why, now);
    }
  }

  private boolean isInDoubt() {
    Knowledge known = known();
    return known.state == State.FOUND_AT_OPEN
        || (known.state == State.UNBLOCKED && known.era != host.eras.current());
  }

  /** Mappings send no request for the pages that they have, so somebody else has to ask. */
  void catchUp() {
    try {
      if (isInDoubt()) {
        var _ = ask();
      }
    } catch (FsException e) {
      LOG.debug("Whether inode {} has lost stores is not known: {}", id, e.getMessage());
    }
  }

  /** EIO while the file is blocked. */
  public void requireReadable() {
    requireReadable(true);
  }

  /**
   * The same for the kernel's pages. It hides a failed read-ahead, and asks again for the single
   * page that a program needs.
   */
  public void requirePagesReadable(int bytes) {
    requireReadable(bytes <= KernelPage.BYTES);
  }

  private void requireReadable(boolean reachesProgram) {
    if (marksUnderWay.get() > 0 || blockingMark() != null) {
      if (reachesProgram) {
        host.marks.onReported(id);
      }
      throw failure(Errno.EIO);
    }
  }

  private @Nullable LossMark blockingMark() {
    if (!mayBeBlocked()) {
      long era = host.eras.awaitBriefly();
      Knowledge known = known();
      if (known.state == State.UNBLOCKED && (era == known.era || era == RecallEras.NONE)) {
        return null;
      }
    }
    LossMark mark = ask();
    return mark != null && mark.blocksFile() ? mark : null;
  }

  private @Nullable LossMark ask() {
    Question asked = question();
    LossMark mark = host.marks.find(id);
    if (mark == null || !mark.blocksFile()) {
      knowledge.compareAndSet(asked.known, new Knowledge(State.UNBLOCKED, asked.era));
    } else if (asked.known.state != State.BLOCKED) {
      knowledge.set(new Knowledge(State.BLOCKED, RecallEras.NONE));
      if (asked.known.state == State.UNBLOCKED) {
        notifyWriters(failure(mark.errno()));
      }
      host.dropPages.accept(id);
    }
    return mark;
  }

  private FsException failure(Errno errno) {
    return new FsException(
        errno,
        "writes to inode %s were lost: write the file anew, or accept it with 'sync FILE'"
            .formatted(id));
  }

  /**
   * For fsync(2) through a descriptor that cannot write: the error for the file's mark, if any.
   *
   * @param mayChange whether the caller may end the mark
   */
  public @Nullable FsException syncAsReader(BooleanSupplier mayChange) {
    LossMark mark = host.marks.find(id);
    if (mark == null) {
      return null;
    }
    host.marks.onReported(id);
    if (mayChange.getAsBoolean()) {
      host.marks.clear(id);
      host.notices.onAccepted(id);
    }
    return failure(mark.errno());
  }

  /**
   * Adds an open for writing, which the caller closes.
   *
   * @param opener a thread
   */
  public Writer newWriter(int opener) {
    LossNotices.Writer writer = host.notices.newWriter(opener);
    synchronized (this) {
      writers = writers == null ? new HashSet<>(2) : writers;
      writers.add(writer);
    }
    if (mayBeBlocked()) { // it may be the open of an earlier process, whose notice is gone
      try {
        LossMark mark = host.marks.find(id);
        if (mark != null && mark.blocksFile()) {
          notifyWriters(failure(mark.errno()));
        }
      } catch (FsException e) {
        notifyWriters(failure(Errno.EIO));
      }
    }
    return new Writer(writer);
  }

  private synchronized void remove(LossNotices.Writer writer) {
    if (writers != null) {
      writers.remove(writer);
    }
  }

  /** One open for writing. A thread is 0 if this node does not see it. */
  public final class Writer {
    private final LossNotices.Writer open;

    /** Whether a sync has looked for the marks that do not block the file. */
    private volatile boolean wasSynced;

    private Writer(LossNotices.Writer open) {
      this.open = open;
    }

    /**
     * Throws while the file is blocked, and afterwards once for each process that has not synced.
     *
     * @param lastFailure of this host's write-backs, which the kernel may have failed by itself
     */
    public void requireReleasable(int thread, @Nullable FsException lastFailure) {
      notice(lastFailure);
      LossMark mark = blockingMark();
      if (mark != null) {
        host.notices.onRefused(id, open, thread);
      }
      FsException failure =
          mark != null ? failure(mark.errno()) : host.notices.take(id, open, thread);
      if (failure != null) {
        host.marks.onReported(id);
        throw failure;
      }
    }

    private void notice(@Nullable FsException lastFailure) {
      if (lastFailure != null && !lastFailure.equals(noticed.getAndSet(lastFailure))) {
        notifyWriters(lastFailure);
      }
    }

    /**
     * For fsync(2): returns the error to report, if there is one, and then ends the mark. A writer
     * asks about its own stores, so it is not told of a lost host's.
     *
     * @param unsynced a write-back that has failed since the last sync through this open
     */
    public @Nullable FsException sync(int thread, @Nullable FsException unsynced) {
      notice(unsynced);
      LossMark mark = unsynced != null ? null : wasSynced ? blockingMark() : ask();
      wasSynced = true;
      FsException untold = host.notices.take(id, open, thread);
      FsException marked = mark == null || mark.isOfLostHost() ? null : failure(mark.errno());
      FsException fresh = unsynced != null ? unsynced : marked;
      FsException failure = fresh != null ? fresh : untold;
      if (failure != null) {
        host.marks.onReported(id);
      }
      if (fresh != null) {
        host.marks.clear(id);
      }
      return failure;
    }

    public void close() {
      remove(open);
    }
  }
}
