package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * The turn to append to a region. One thread of this host has it, or one other host that changes
 * the size of a file of several parts. Others may take the turn from a host that has not renewed it
 * for five seconds. Writes that are not appends do not wait for the turn, and may move the end
 * meanwhile.
 *
 * <p>A turn is <em>broken</em> if it ends while its operations may still be on their way to the
 * file's parts. Later holders hear that until one of them has fenced these operations off.
 */
public final class AppendLock {
  private static final long HELD_NANOS = TimeUnit.SECONDS.toNanos(5);

  /**
   * A range at the end that another host is about to fill. The epoch tells whether a shrink has cut
   * the range off.
   */
  public record Reservation(long token, long offset, long length, int epoch) {}

  @GuardedBy("this")
  private boolean taken;

  /** The token of the reservation that has the turn, or 0. */
  @GuardedBy("this")
  private long token;

  /** Starts at a random number, so that a token of a former process is not valid here. */
  @GuardedBy("this")
  private long lastToken = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

  @GuardedBy("this")
  private Reservation reserved = new Reservation(0, 0, 0, 0);

  @GuardedBy("this")
  private long takenAtNanos;

  @GuardedBy("this")
  private boolean broken;

  /**
   * Waits for the turn.
   *
   * @throws FsException EINTR when interrupted
   */
  synchronized void enter() {
    try {
      while (!tryEnter()) {
        long left = token == 0 ? HELD_NANOS : takenAtNanos + HELD_NANOS - System.nanoTime();
        TimeUnit.NANOSECONDS.timedWait(this, Math.max(left, TimeUnit.MILLISECONDS.toNanos(1)));
      }
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while others append", e);
    }
  }

  /** Takes the turn if nobody has it. A thread of this host gives it back by {@link #leave}. */
  public synchronized boolean tryEnter() {
    boolean expired = token != 0 && System.nanoTime() - takenAtNanos >= HELD_NANOS;
    if (taken && !expired) {
      return false;
    }
    broken |= expired;
    taken = true;
    token = 0;
    return true;
  }

  public synchronized void leave() {
    taken = false;
    token = 0;
    notifyAll();
  }

  /**
   * Ends a turn that has not ended by a commit.
   *
   * @param settled whether no operation of this turn or an earlier one can take effect any more
   */
  public synchronized void leave(boolean settled) {
    broken = !settled;
    leave();
  }

  /** Another process has had the region, and may have given the turn to somebody. */
  synchronized void inherit() {
    broken = true;
  }

  public synchronized boolean isBroken() {
    return broken;
  }

  /** Gives the turn that the caller has just taken to another host, as a reservation. */
  public synchronized Reservation reserve(long offset, long length, int epoch) {
    token = ++lastToken;
    takenAtNanos = System.nanoTime();
    reserved = new Reservation(token, offset, length, epoch);
    return reserved;
  }

  /**
   * Takes the turn over from the host that has reserved a range. The caller then calls {@link
   * #leave}.
   *
   * @throws FsException EAGAIN if that host has lost the turn
   */
  public synchronized Reservation resume(long holder) {
    renew(holder);
    token = 0;
    return reserved;
  }

  /**
   * Lets a host keep the turn for another five seconds.
   *
   * @throws FsException EAGAIN if it has lost the turn
   */
  public synchronized void renew(long holder) {
    if (token == 0 || token != holder) {
      throw new FsException(Errno.EAGAIN, "the reserved range was given up: append again");
    }
    takenAtNanos = System.nanoTime();
  }
}
