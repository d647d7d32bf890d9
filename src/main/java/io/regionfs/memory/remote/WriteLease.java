package io.regionfs.memory.remote;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.FanOut;
import io.regionfs.proto.CopyPlace;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Permission of a home to write to a region and all its copies one-sided. Nobody else changes the
 * region until the home has recalled the lease. One thread at a time writes, first to the copies
 * and then to the home. So whatever anybody has read at the home, each copy has too, and all get
 * the writes in the same order.
 *
 * <p>Under an <em>exclusive</em> lease, no other host reads the region either. Then a write goes to
 * the copies and to the home at the same time, and readers of this host wait for its end.
 *
 * <pre>
 * ASKED   -> HELD     the home grants the lease
 *         -> ENDED    it grants none, or its recall overtakes its answer
 * HELD    -> WRITING  a thread has the lease's lock, and all replicas have memory for its write
 *         -> ENDED    the home recalls the lease; this host returns it; a replica has no memory
 * WRITING -> HELD     all replicas have the bytes; a recall waits for this, a second at a time
 *         -> TORN     a replica has failed, or the thread is interrupted
 * </pre>
 *
 * <p>The home learns whether the lease is ENDED or TORN, and makes the copies equal after a torn
 * one.
 */
final class WriteLease {
  private static final Logger LOG = LoggerFactory.getLogger(WriteLease.class);

  /** The home can reach a copy that this host cannot reach. */
  private static final Duration COPY_PATIENCE = Duration.ofSeconds(3);

  private static final long END_PATIENCE_MILLIS = 1000;

  private final Environment environment;
  private final long number;
  private final RemoteRegion region;

  /** The same region, reached under this lease. */
  private final RemoteRegion home;

  private final Lock writing;

  @GuardedBy("writing")
  private final List<RemoteRegion> copies = new ArrayList<>();

  /** No write begins any more. */
  private volatile boolean ended;

  /** Whether each write has reached all copies and the home. */
  @GuardedBy("writing")
  private boolean complete = true;

  private volatile boolean exclusive;

  /**
   * The range of which the home may have bytes that a copy does not have: these are gone if the
   * home ends now. Empty if {@link #aheadTo} is 0. Changes while {@link #writing} is held.
   */
  private volatile long aheadFrom;

  private volatile long aheadTo;

  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  WriteLease(long number, RemoteRegion region, RemoteAccess way) {
    this.environment = way.homes().environment();
    this.writing = environment.newLock();
    this.number = number;
    this.region = region;
    this.home = region.underLease(number, way);
  }

  RemoteRegion region() {
    return region;
  }

  long number() {
    return number;
  }

  /** Returns false if the home has granted nothing, or recalled the lease already. */
  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  boolean begin(io.regionfs.proto.WriteLease granted) {
    writing.lock();
    try {
      exclusive = granted.getExclusive();
      for (CopyPlace place : granted.getCopiesList()) {
        copies.add(home.copyAt(new NodeId(place.getNode()), place.getNumber(), COPY_PATIENCE));
      }
      return !ended && !copies.isEmpty();
    } finally {
      writing.unlock();
    }
  }

  /**
   * Changes bytes of the region, its size at most by extending it without a gap.
   *
   * @return false if the home has to carry out the change. It may have been made in part
   * @throws FsException EINTR
   */
  boolean write(long offset, int length, LeasedWrite change) {
    lockWriting();
    try {
      return !ended && prepare(offset, length) && writeAll(offset, length, change);
    } finally {
      writing.unlock();
    }
  }

  /**
   * Has all replicas get memory for the range. Returns false if the home has to write. After a
   * refusal nothing has changed anywhere.
   */
  @GuardedBy("writing")
  private boolean prepare(long offset, int length) {
    try {
      boolean ready = home.prepareWrite(offset, length);
      for (int i = 0; ready && i < copies.size(); i++) {
        var _ = copies.get(i).prepareWrite(offset, length);
      }
      return ready;
    } catch (FsException e) {
      return refused(e);
    }
  }

  @GuardedBy("writing")
  private boolean writeAll(long offset, int length, LeasedWrite change) {
    complete = false;
    try {
      boolean large = length >= FanOut.LEAST_BYTES;
      if (large || !exclusive || !writeTogether(offset, length, change)) {
        if (large && copies.size() > 1) {
          FanOut.run(
              environment, copies.stream().map(copy -> (Runnable) () -> change.at(copy)).toList());
        } else {
          copies.forEach(change::at);
        }
        change.at(home);
      }
      complete = true;
      region.noteSizeWord(home.sizeWordSeen());
      return true;
    } catch (FsException e) {
      return refused(e);
    }
  }

  /**
   * Sends a write to all hosts before it waits for any of them. Then repeats what has failed, at
   * the home last.
   *
   * @return false if nothing was sent, because this is not possible with this write
   */
  @GuardedBy("writing")
  private boolean writeTogether(long offset, int length, LeasedWrite change) {
    aheadFrom = offset;
    aheadTo = offset + length;
    StartedWrite atHome = change.startAt(home, true);
    if (atHome == null) {
      aheadTo = 0;
      return false;
    }
    List<@Nullable StartedWrite> started = new ArrayList<>(copies.size());
    copies.forEach(copy -> started.add(change.startAt(copy, false)));
    List<RemoteRegion> failed = new ArrayList<>();
    for (int i = 0; i < started.size(); i++) {
      StartedWrite one = started.get(i);
      if (one == null || !one.await()) {
        failed.add(copies.get(i));
      }
    }
    if (!atHome.await()) {
      failed.add(home);
    }
    failed.forEach(change::at);
    aheadTo = 0;
    return true;
  }

  @GuardedBy("writing")
  private boolean refused(FsException why) {
    ended = true;
    if (why.errno() == Errno.EINTR) {
      throw why;
    }
    LOG.debug("the home has to write itself: {}", why.getMessage());
    return false;
  }

  /**
   * Ends the lease after the write that is in progress.
   *
   * @return whether the copies and the home have the same bytes
   * @throws FsException EAGAIN if the write takes long
   */
  boolean end() {
    ended = true; // many threads may be waiting to write
    try {
      if (!writing.tryLock(END_PATIENCE_MILLIS, TimeUnit.MILLISECONDS)) {
        throw busy();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw busy();
    }
    try {
      return complete;
    } finally {
      writing.unlock();
    }
  }

  private static FsException busy() {
    return new FsException(Errno.EAGAIN, "a write is in progress");
  }

  boolean hasEnded() {
    return ended;
  }

  boolean isExclusive() {
    return exclusive;
  }

  /**
   * Whether a failed write has left bytes of a range at the home that a copy does not have. Waits
   * for a write there that is in progress.
   *
   * @throws FsException EINTR
   */
  boolean leavesHomeAhead(long from, long to) {
    if (!isHomeAhead(from, to)) {
      return false;
    }
    lockWriting();
    try {
      return isHomeAhead(from, to);
    } finally {
      writing.unlock();
    }
  }

  private boolean isHomeAhead(long from, long to) {
    return from < aheadTo && to > aheadFrom;
  }

  private void lockWriting() {
    FsException.lockUnlessInterrupted(writing, "another write is in progress");
  }

  /** Frees what this host holds for the copies. To be called after {@link #end}. */
  void close() {
    writing.lock();
    try {
      copies.forEach(RemoteRegion::close);
      copies.clear();
      home.close();
    } finally {
      writing.unlock();
    }
  }
}
