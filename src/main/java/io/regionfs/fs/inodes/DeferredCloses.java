package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.Metadata.Removal;
import io.regionfs.metadata.WaitingCloses;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Holds back closes that come in a series, so that they cost no commit of their own. The {@link
 * FileLease} of the file has to allow it. A close waits for {@link #DELAY}:
 *
 * <ul>
 *   <li>That of a new file, or of a small removed one, goes with the node's next change of a name,
 *       or else together with others.
 *   <li>The write session of a file that is opened again and again stays for the next open. It
 *       stays longer while other hosts go on writing, because their closes commit the size.
 * </ul>
 *
 * <p>Meanwhile every host gets size and times from the home, as if the file were open. Thread-safe;
 * nothing waits under the monitor.
 */
public final class DeferredCloses implements WaitingCloses, AutoCloseable {
  /** Short, because other hosts read the file without their page cache meanwhile. */
  private static final Duration DELAY = Duration.ofMillis(200);

  /** A host that has stopped writing must not cost the remaining writer its cache for ever. */
  private static final int MOST_POSTPONED = 25;

  /** Further closes wait for the service, so that the table cannot grow while it is away. */
  private static final int MOST = 2_000;

  private static final int MOST_IN_A_COMMAND = 32;
  private static final int MOST_SERIES = 256;

  /** A series begins with the second close, or with this one if readers lose their cache by it. */
  private static final int LONG_SERIES = 4;

  /** All files that are not opened again form one series. */
  private static final InodeId OTHER_FILES = new InodeId(0);

  /** A close waits for its file's home, so a silent one must not take all threads. */
  private static final int THREADS = 32;

  private final Environment environment;
  private final Metadata metadata;
  private final CloseQueue closeQueue;
  private final NodeId self;
  private final DeferredTask timer;
  private final Workers workers;

  /** The entries that no thread is sending. */
  @GuardedBy("this")
  private final Map<OpenInode, Waiting> waiting = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Set<Waiting> sending = new LinkedHashSet<>();

  /** The least recently closed file is the first. */
  @GuardedBy("this")
  private final Map<InodeId, Series> series = BoundedMap.fifo(MOST_SERIES);

  private record Series(int length, long last) {}

  /** Its fields change under the monitor. */
  private static final class Waiting {
    final OpenInode inode;
    final CompletableFuture<Void> sent = new CompletableFuture<>();
    Attributes file;
    boolean reopened;
    long due;
    int postponed;

    /** A thread waits for {@link #sent}. */
    boolean awaited;

    Waiting(OpenInode inode, Attributes file) {
      this.inode = inode;
      this.file = file;
    }
  }

  DeferredCloses(Environment environment, Metadata metadata, CloseQueue closeQueue, NodeId self) {
    this.environment = environment;
    this.metadata = metadata;
    this.closeQueue = closeQueue;
    this.self = self;
    this.timer = new DeferredTask(environment, "regionfs-closing", this::sendDue);
    this.workers = new Workers(environment, "regionfs-closing", THREADS);
    environment.checkAfterEachEvent(this::checkInvariants);
  }

  /** A local open has ended. Tells the service now or later, if it has to know. Never fails. */
  void onClosed(OpenInode inode, boolean write) {
    try {
      if (!(write ? defersSession(inode) : isWaiting(inode) || defersOpen(inode))) {
        closeQueue.settle(inode);
      }
    } catch (FsException e) {
      closeQueue.unsettled(inode, e);
    }
  }

  private boolean defersSession(OpenInode inode) {
    FileLease held = inode.hasIdleSession() ? metadata.holding(inode.id()) : null;
    return held != null && held.keepsSession() && add(inode, held, !inode.isJustCreated());
  }

  private boolean defersOpen(OpenInode inode) {
    FileLease held = inode.checkClaimedOpen();
    return held != null
        && held.mayCloseLate()
        && !held.file().atHome()
        && held.file().allocatedBytes() <= SmallFiles.MOST_FILE_BYTES
        && add(inode, held, false);
  }

  private synchronized boolean isWaiting(OpenInode inode) {
    return waiting.containsKey(inode);
  }

  private synchronized boolean add(OpenInode inode, FileLease held, boolean reopened) {
    long now = environment.nanos();
    int least = reopened && !held.othersWrite() ? LONG_SERIES : 2;
    boolean inSeries =
        extendSeries(reopened ? inode.id() : OTHER_FILES, inode.openedAt(), now) >= least;
    boolean worthIt = inSeries || (reopened && isShared(held));
    if (!waiting.containsKey(inode) && (!worthIt || waiting.size() + sending.size() >= MOST)) {
      return false;
    }
    Waiting close = waiting.computeIfAbsent(inode, key -> new Waiting(inode, held.file()));
    close.file = held.file();
    close.reopened = reopened;
    close.postponed = 0;
    close.due = now + DELAY.toNanos();
    timer.runWithin(DELAY);
    return true;
  }

  /** Such a file stays at home anyway, and would not look empty after the loss of its home. */
  private static boolean isShared(FileLease held) {
    return held.othersWrite() && held.file().size() > 0;
  }

  /** Only the pauses count, not how long programs keep a file open or wait for it. */
  @GuardedBy("this")
  private int extendSeries(InodeId key, long opened, long now) {
    Series before = series.remove(key);
    boolean goesOn = before != null && opened - before.last < DELAY.toNanos();
    int length = before != null && goesOn ? Math.min(LONG_SERIES, before.length + 1) : 1;
    series.put(key, new Series(length, now));
    return length;
  }

  private synchronized List<Waiting> take(Predicate<Waiting> wanted, int most) {
    List<Waiting> taken = new ArrayList<>();
    for (var all = waiting.values().iterator(); all.hasNext() && taken.size() < most; ) {
      Waiting close = all.next();
      if (wanted.test(close)) {
        all.remove();
        sending.add(close);
        taken.add(close);
      }
    }
    return taken;
  }

  /** A program does not wait for the home of a file that its call has nothing to do with. */
  @Override
  public @Nullable Batch take(List<InodeId> touched) {
    List<Waiting> taken =
        take(
            close -> !close.reopened && (isLocal(close.file) || touched.contains(close.inode.id())),
            MOST_IN_A_COMMAND);
    return taken.isEmpty() ? null : new Carried(taken).begin();
  }

  private boolean isLocal(Attributes file) {
    return !file.atHome()
        || (file.home().equals(self)
            && !file.layout().hasSeveralParts()
            && file.layout().wanted() <= 1);
  }

  private final class Carried implements Batch {
    private final List<Waiting> taken;
    private final List<Waiting> locked = new ArrayList<>();
    private final List<Closing> closings = new ArrayList<>();

    Carried(List<Waiting> taken) {
      this.taken = taken;
    }

    @Nullable Batch begin() {
      boolean begun = false;
      try {
        for (Waiting close : taken) {
          Closing closing = close.inode.tryClosing();
          if (closing != null) {
            locked.add(close);
            closings.add(new Closing(closing.inode(), closing.stat(), close.file.mtime()));
          }
        }
        begun = !closings.isEmpty();
        return begun ? this : null;
      } finally {
        if (!begun) {
          end(null);
        }
      }
    }

    @Override
    public List<Closing> closings() {
      return closings;
    }

    @Override
    public void end(@Nullable List<Removal> freed) {
      locked.forEach(close -> close.inode.endClosing(freed != null));
      for (Waiting close : taken) {
        if (freed != null && locked.contains(close)) {
          closeQueue.onSettled(close.inode);
          onSent(close);
        } else {
          putBack(close);
        }
      }
      if (freed != null) {
        freed.forEach(closeQueue::drop);
      }
    }
  }

  /** The command has not carried it out. */
  private synchronized void putBack(Waiting close) {
    if (!close.awaited
        && close.due - environment.nanos() > 0
        && waiting.putIfAbsent(close.inode, close) == null) {
      sending.remove(close);
      timer.runWithin(Duration.ofNanos(Math.max(0, close.due - environment.nanos())));
    } else {
      workers.executeUnlessClosed(() -> send(List.of(close)));
    }
  }

  private void onSent(Waiting close) {
    synchronized (this) {
      sending.remove(close);
    }
    close.sent.complete(null);
  }

  private synchronized void sendDue() {
    long now = environment.nanos();
    boolean all = waiting.values().stream().anyMatch(one -> !one.reopened && one.due - now <= 0);
    Map<NodeId, List<Waiting>> byHome = new LinkedHashMap<>();
    for (Waiting close : take(one -> one.reopened ? one.due - now <= 0 : all, MOST)) {
      NodeId asked = close.file.atHome() ? close.file.home() : self;
      byHome.computeIfAbsent(asked, home -> new ArrayList<>()).add(close);
    }
    byHome.values().forEach(some -> workers.executeUnlessClosed(() -> sendUnused(some)));
    waiting.values().stream()
        .mapToLong(close -> close.due - now)
        .min()
        .ifPresent(left -> timer.runWithin(Duration.ofNanos(left)));
  }

  private void sendUnused(List<Waiting> due) {
    List<Waiting> unused = new ArrayList<>(due);
    try {
      unused.removeIf(close -> close.reopened && isWrittenByOthers(close.inode) && postpone(close));
    } finally {
      send(unused);
    }
  }

  /** This host's last write is older than {@link #DELAY}. A time far ahead proves nothing. */
  private boolean isWrittenByOthers(OpenInode inode) {
    Instant since = environment.timeOfDay().minus(DELAY);
    try {
      FileLease held = metadata.holding(inode.id());
      Instant written =
          held != null && held.keepsSession() && isShared(held) ? inode.modifiedAtHome() : null;
      return written != null
          && written.isAfter(since)
          && written.isBefore(environment.timeOfDay().plus(DELAY));
    } catch (FsException e) {
      return false; // the close will meet this failure, too
    }
  }

  private synchronized boolean postpone(Waiting close) {
    if (close.awaited || ++close.postponed > MOST_POSTPONED) {
      return false;
    }
    sending.remove(close);
    close.due = environment.nanos() + DELAY.toNanos();
    waiting.putIfAbsent(close.inode, close);
    timer.runWithin(DELAY);
    return true;
  }

  private void send(List<Waiting> closes) {
    try {
      if (!closes.isEmpty()) {
        closeQueue.settleAll(closes.stream().map(close -> close.inode).toList());
      }
    } finally {
      closes.forEach(this::onSent);
    }
  }

  /** Returns when all closes are committed, or left to {@link CloseQueue}'s retries. */
  public void sendAll() {
    try {
      sendNow(close -> true);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while files were being closed", e);
    }
  }

  /**
   * Ends the write session of a file that has lost a name, so that its memory is free.
   *
   * @param file null if it is not known. It is one of those whose leases have ended
   */
  public void sendRemoved(@Nullable InodeId file) {
    Predicate<InodeId> removed = file != null ? file::equals : id -> !metadata.isHeld(id);
    try {
      sendNow(close -> close.file.atHome() && removed.test(close.inode.id()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the removal itself has succeeded
    }
  }

  /** Also waits for those that other threads are sending. */
  private void sendNow(Predicate<Waiting> wanted) throws InterruptedException {
    List<Waiting> underWay;
    List<Waiting> rest;
    synchronized (this) {
      underWay = sending.stream().filter(wanted).toList();
      underWay.forEach(close -> close.awaited = true);
      rest = take(wanted, MOST);
    }
    send(rest);
    for (Waiting close : underWay) {
      environment.await(close.sent);
    }
  }

  private synchronized void checkInvariants() {
    assert waiting.size() + sending.size() <= MOST : "closes pile up";
    for (Waiting close : waiting.values()) {
      assert !sending.contains(close) && !close.sent.isDone()
          : "the close of " + close.inode.id() + " would be sent twice";
    }
  }

  /** For the end of the node. The caller closes the files that are left. */
  @Override
  public void close() {
    timer.close();
    workers.closeAndAwait(Duration.ofSeconds(10));
    send(take(close -> true, MOST));
    List<Waiting> cancelled;
    synchronized (this) {
      cancelled = List.copyOf(sending);
    }
    cancelled.forEach(this::onSent);
  }
}
