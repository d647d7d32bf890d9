package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.Seniority;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The turn to append to a region. One thread of this host has it, or one other host that changes
 * the size of a file of several parts. Others may take the turn from a host that has not renewed it
 * for five seconds. Writes that are not appends do not wait for the turn, and may move the end
 * meanwhile.
 *
 * <p>Other hosts' calls do not wait here, but ask again. So that no call or thread starves, nobody
 * gets the turn while another keeps asking that has waited two seconds longer, counted from the
 * start of its operation ({@link Seniority}). A strict order would leave the turn unused during
 * each of their pauses.
 *
 * <p>A turn is <em>broken</em> if it ends while its operations may still be on their way to the
 * file's parts. Later holders hear that until one of them has fenced these operations off.
 *
 * <pre>
 * from      to        when
 * FREE      TAKEN     a thread of this host enters, for a program or for a call
 * TAKEN     FREE      it leaves; if it is not settled, the turn is broken
 * TAKEN     RESERVED  it reserves a range for the calling host
 * RESERVED  RESERVED  that host renews the turn
 * RESERVED  TAKEN     that host commits or gives up, and a thread resumes for it
 * RESERVED  TAKEN     another thread enters after five seconds; the turn is broken
 * </pre>
 */
public final class AppendLock {
  private static final long HELD_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long OVERTAKING_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** A waiter that has not asked for so long loses its place. */
  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** So often a thread of this host asks, to keep its place. */
  private static final long ASKING_NANOS = SILENT_NANOS / 2;

  /**
   * A thread of another host.
   *
   * @param number tells it from the host's other threads, which must not use up its place
   * @param waitedNanos how long ago its operation began
   */
  public record Waiter(NodeId host, long number, long waitedNanos) {}

  private record RemoteThread(NodeId host, long number) {}

  private record Place(long since, long askedAt) {}

  /**
   * A range at the end that another host is about to fill. The epoch tells whether a shrink has cut
   * the range off.
   */
  public record Reservation(long token, long offset, long length, int epoch) {}

  private final Environment environment;

  @GuardedBy("this")
  private boolean taken;

  /** The token of the reservation that has the turn, or 0. */
  @GuardedBy("this")
  private long token;

  /** Starts at a random number, so that a token of a former process is not valid here. */
  @GuardedBy("this")
  private long lastToken;

  @GuardedBy("this")
  private Reservation reserved = new Reservation(0, 0, 0, 0);

  @GuardedBy("this")
  private long takenAtNanos;

  @GuardedBy("this")
  private boolean broken;

  /** Completes when the turn is given back. Null: nobody waits. */
  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> left;

  /** Of each {@link RemoteThread} and {@link Thread} that was refused. Null: none. */
  @GuardedBy("this")
  private @Nullable Map<Object, Place> places;

  AppendLock(Environment environment) {
    this.environment = environment;
  }

  /**
   * Waits for the turn.
   *
   * @throws FsException EINTR when interrupted
   */
  void enter() {
    long beganAt = Seniority.beganAt(environment.nanos());
    try {
      while (true) {
        CompletableFuture<Void> next;
        long nanos;
        synchronized (this) {
          if (tryTakeFor(Thread.currentThread(), beganAt)) {
            return;
          }
          next = left == null ? new CompletableFuture<>() : left;
          left = next;
          nanos = token == 0 ? HELD_NANOS : takenAtNanos + HELD_NANOS - environment.nanos();
          nanos = nanos > 0 ? Math.min(nanos, ASKING_NANOS) : ASKING_NANOS;
        }
        var _ = environment.await(next, Duration.ofNanos(nanos));
      }
    } catch (InterruptedException e) {
      stopWaiting();
      throw new FsException(Errno.EINTR, "interrupted while others append", e);
    }
  }

  private synchronized void stopWaiting() {
    if (places != null) {
      places.remove(Thread.currentThread());
    }
    wakeThreads();
  }

  /** Takes the turn for a call, or notes that it waits. {@link #leave} gives it back. */
  public synchronized boolean tryEnter(Waiter call) {
    long beganAt = environment.nanos() - call.waitedNanos();
    return tryTakeFor(new RemoteThread(call.host(), call.number()), beganAt);
  }

  @GuardedBy("this")
  private boolean tryTakeFor(Object waiter, long beganAt) {
    long now = environment.nanos();
    Place before = places == null ? null : places.remove(waiter);
    long since = beganAt;
    if (before != null && now - before.askedAt < SILENT_NANOS && before.since - beganAt < 0) {
      since = before.since; // an operation that has begun again keeps its place
    }
    if (!isOwedToAnother(since, now) && tryTake()) {
      return true;
    }
    places = places == null ? new HashMap<>() : places;
    places.put(waiter, new Place(since, now));
    return false;
  }

  @GuardedBy("this")
  private boolean isOwedToAnother(long since, long now) {
    Map<Object, Place> all = places;
    if (all == null) {
      return false;
    }
    all.values().removeIf(place -> now - place.askedAt >= SILENT_NANOS);
    places = all.isEmpty() ? null : all;
    return all.values().stream().anyMatch(place -> since - place.since >= OVERTAKING_NANOS);
  }

  @GuardedBy("this")
  private boolean tryTake() {
    boolean expired = token != 0 && environment.nanos() - takenAtNanos >= HELD_NANOS;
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
    wakeThreads();
  }

  @GuardedBy("this")
  private void wakeThreads() {
    if (left != null) {
      left.complete(null);
      left = null;
    }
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
    lastToken =
        lastToken == 0 ? environment.random().nextLong(1, Long.MAX_VALUE / 2) : lastToken + 1;
    token = lastToken;
    takenAtNanos = environment.nanos();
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
    takenAtNanos = environment.nanos();
  }

  /** Whether a thread or another host has the turn. */
  synchronized boolean isTaken() {
    return taken;
  }
}
