package io.regionfs.memory.parts;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.restart.WriteBufferFile;
import io.regionfs.base.restart.WriteBufferFile.Segment;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.SlotLayout;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The writes that were answered under one lease and are not delivered yet. Writers fill it one at a
 * time, and its {@link BufferSender} empties it. Nothing waits under the monitor.
 *
 * <pre>
 * from    to      when
 * ASKED   OPEN    all parts have granted the lease
 * ASKED   ENDING  one has refused; or the buffer is that of an earlier process
 * OPEN    ENDING  a recall; another operation of this host; 100 ms without a write; a failed attempt
 * ENDING  ENDED   all is delivered and the lease given back; or the writes are lost
 * </pre>
 */
final class WriteBuffer {
  private static final long IDLE_NANOS = Duration.ofMillis(100).toNanos();

  /** So long a segment that is not full waits for further writes. */
  private static final Duration LINGER = Duration.ofMillis(10);

  /** Writers wait while a write is so old, so that a host that is cut off accepts little. */
  private static final long LATE_NANOS = Duration.ofSeconds(1).toNanos();

  private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);
  private static final int MOST_SEGMENTS = 4;

  private record Filled(Segment segment, long begunAt) {}

  /** Gives the buffer its memory. */
  interface Segments {
    /** Null if all are in use. */
    @Nullable Segment take(WriteBufferFile.Lease lease, long order);
  }

  private final Environment environment;

  /** Its memory may be gone once the buffer has ended. */
  private final WriteBufferFile.Lease record;

  private final Segments pool;

  @GuardedBy("this")
  private final Deque<Filled> segments = new ArrayDeque<>();

  /** The last segment, while it takes further writes. */
  @GuardedBy("this")
  private @Nullable Segment open;

  @GuardedBy("this")
  private long segmentsBegun;

  /** The file's size and times after the last write. Null until the lease is granted. */
  @GuardedBy("this")
  private @Nullable RegionStat stat;

  @GuardedBy("this")
  private boolean wasWritten;

  @GuardedBy("this")
  private long usedAt;

  /** Whether a writer is here, who may be waiting for memory. The buffer is not idle then. */
  @GuardedBy("this")
  private boolean isInUse;

  @GuardedBy("this")
  private @Nullable Long endingAt;

  @GuardedBy("this")
  private @Nullable Long endedAt;

  @GuardedBy("this")
  private boolean isRecalled;

  /** Of the last attempt, if it has failed. After the end: why the writes were lost. */
  @GuardedBy("this")
  private @Nullable FsException failure;

  @GuardedBy("this")
  private long attempts;

  /** Completes when the sender has work. */
  @GuardedBy("this")
  private CompletableFuture<Void> work = new CompletableFuture<>();

  /** Completes when an attempt of the sender has ended. */
  @GuardedBy("this")
  private CompletableFuture<Void> progress = new CompletableFuture<>();

  WriteBuffer(Environment environment, WriteBufferFile.Lease record, Segments pool) {
    this.environment = environment;
    this.record = record;
    this.pool = pool;
    record.segments().forEach(segment -> segments.add(new Filled(segment, environment.nanos())));
  }

  /**
   * @param floor all times of writes are later
   */
  synchronized void onGranted(RegionStat granted, Instant floor) {
    Instant ctime = granted.ctime().isAfter(floor) ? granted.ctime() : floor;
    stat = new RegionStat(granted.size(), granted.allocatedBytes(), granted.mtime(), ctime);
    usedAt = environment.nanos();
  }

  /** Null if the buffer takes no more writes, or has none yet. */
  synchronized @Nullable RegionStat stat() {
    return isOpen() && wasWritten ? stat : null;
  }

  /** A process that was stopped may have lost the lease, so an idle buffer is never used again. */
  @GuardedBy("this")
  private boolean isOpen() {
    if (!isInUse && environment.nanos() - usedAt > IDLE_NANOS) {
      beginEnding();
    }
    return endingAt == null;
  }

  /** Returns the file's size, or -1 if the buffer takes no more writes. {@link #leave} follows. */
  synchronized long enter() {
    boolean isOpen = isOpen();
    isInUse = true;
    return isOpen && stat != null ? stat.size() : -1;
  }

  synchronized void leave() {
    isInUse = false;
    usedAt = environment.nanos();
  }

  /**
   * Copies a write whose range has memory. Waits while the buffer is full.
   *
   * @param request is told how far an append has come
   * @return false if the write is not buffered
   */
  boolean add(long offset, long source, int length, RequestProgress request) {
    while (true) {
      CompletableFuture<Void> room;
      synchronized (this) {
        Segment segment = endingAt == null ? segmentFor(length) : null;
        if (segment != null) {
          request.buffering(record.number(), offset + length);
          segment.add(offset, source, length);
          onWritten(offset + length);
          request.done(0);
          if (!segment.hasRoomFor(length)) {
            closeSegment();
          }
          return true;
        }
        if (endingAt != null || segments.isEmpty()) {
          return false;
        }
        room = progress;
      }
      await(room);
    }
  }

  @GuardedBy("this")
  private @Nullable Segment segmentFor(int length) {
    long now = environment.nanos();
    if (!segments.isEmpty() && now - segments.getFirst().begunAt > LATE_NANOS) {
      return null;
    }
    if (open != null && !open.hasRoomFor(length)) {
      closeSegment();
    }
    if (open == null && segments.size() < MOST_SEGMENTS) {
      open = pool.take(record, ++segmentsBegun);
      if (open != null) {
        segments.add(new Filled(open, now));
      }
    }
    return open;
  }

  @GuardedBy("this")
  private void closeSegment() {
    open = null;
    work.complete(null);
  }

  @GuardedBy("this")
  private void onWritten(long end) {
    RegionStat before = Objects.requireNonNull(stat);
    long nanos =
        SlotLayout.after(
            SlotLayout.nanos(before.ctime()), SlotLayout.nanos(environment.timeOfDay()));
    Instant time = SlotLayout.instant(nanos);
    long size = Math.max(before.size(), end);
    stat = new RegionStat(size, before.allocatedBytes(), time, time);
    record.onWritten(size, nanos);
    wasWritten = true;
  }

  /** The buffer takes no more writes. Does not wait. */
  synchronized void beginEnding() {
    if (endingAt == null) {
      endingAt = environment.nanos();
      closeSegment();
    }
  }

  /** As {@link #beginEnding}. Returns why the last attempt has failed, if it has. */
  synchronized @Nullable FsException recall() {
    isRecalled = true;
    beginEnding();
    return endedAt == null ? failure : null;
  }

  /**
   * Waits until the buffer has ended, or a new attempt has failed.
   *
   * @param needsReturn whether it is a failure too if only the lease could not be given back
   * @throws FsException that of the attempt. The buffer is kept, and is delivered later
   */
  void end(boolean needsReturn) {
    long before;
    synchronized (this) {
      beginEnding();
      work.complete(null); // ends the pause after a failure
      before = attempts;
    }
    while (true) {
      CompletableFuture<Void> next;
      synchronized (this) {
        boolean matters = !segments.isEmpty() || (needsReturn && wasWritten);
        if (endedAt != null || (failure != null && !matters)) {
          return;
        }
        if (failure != null && attempts > before) {
          throw new FsException(
              failure.errno() == Errno.ETIMEDOUT ? Errno.ETIMEDOUT : Errno.EIO,
              "buffered writes are not delivered: " + failure.detail(),
              failure);
        }
        next = progress;
      }
      await(next);
    }
  }

  private void await(CompletableFuture<Void> event) {
    try {
      environment.await(event);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while buffered writes are delivered", e);
    }
  }

  /**
   * How a buffer has ended.
   *
   * @param endingNanos how long it took to deliver the rest and to give the lease back
   * @param loss null if no write was lost
   */
  record Outcome(long endedAt, long endingNanos, boolean wasRecalled, @Nullable FsException loss) {}

  /** Null until it has ended. */
  synchronized @Nullable Outcome outcome() {
    return endedAt == null || endingAt == null
        ? null
        : new Outcome(endedAt, endedAt - endingAt, isRecalled, failure);
  }

  // ---- for the sender

  /** Waits until segments are due, and returns them. None: the lease is to be given back. */
  List<Segment> awaitDue() throws InterruptedException {
    while (true) {
      CompletableFuture<Void> next;
      synchronized (this) {
        boolean isOpen = isOpen();
        if (open != null && environment.nanos() - segments.getLast().begunAt >= LINGER.toNanos()) {
          closeSegment();
        }
        int due = segments.size() - (open == null ? 0 : 1);
        work = new CompletableFuture<>();
        if (due > 0 || !isOpen) {
          return segments.stream().limit(due).map(Filled::segment).toList();
        }
        next = work;
      }
      var _ = environment.await(next, LINGER);
    }
  }

  /** The oldest segments have reached the file's hosts. */
  synchronized void onDelivered(int count) {
    for (int i = 0; i < count; i++) {
      segments.removeFirst().segment.free();
    }
    onAttempted(null);
  }

  synchronized boolean isEmpty() {
    return segments.isEmpty();
  }

  /** Returns when the next attempt is due. */
  void pauseAfter(FsException why) throws InterruptedException {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    synchronized (this) {
      beginEnding();
      work = asked;
      onAttempted(why);
    }
    var _ = environment.await(asked, RETRY_PAUSE);
  }

  /**
   * @param loss null if no write was lost
   */
  synchronized void onEnded(@Nullable FsException loss) {
    beginEnding();
    segments.clear();
    endedAt = environment.nanos();
    onAttempted(loss);
  }

  @GuardedBy("this")
  private void onAttempted(@Nullable FsException why) {
    failure = why;
    attempts++;
    progress.complete(null);
    progress = new CompletableFuture<>();
  }
}
