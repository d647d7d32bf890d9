package io.regionfs.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The files whose locks this node grants by itself, because no other node locks them. No request
 * waits here: it ends the right, so the service has all queues and sees all deadlocks. Safe for use
 * by many threads; no call is made under the monitor.
 *
 * <pre>
 * (none)    → asking     a program locks the file
 * asking    → held       the service has granted the right
 * asking    → resting    it has not, or the outcome is not known
 * held      → returning  a request has to wait; the lease is in doubt; nobody uses the right
 * any       → returning  a recall
 * returning → resting    the service has the locks. It holds all requests back until then
 * resting   → (none)     after a second
 * any       → (none)     the node has joined again
 * </pre>
 */
final class CachedLocks {
  private static final Duration REST = Duration.ofSeconds(1);

  /** Until it is returned, the loss of this host would delay the locks of others. */
  private static final Duration UNUSED = Duration.ofSeconds(10);

  private static final int MOST_FILES = 10_000;

  /** The calls and the leases of the node. */
  interface Service {
    boolean isLeaseHeld();

    /** Whether to ask for the right now. */
    boolean mayTake(InodeId file);

    /** Returns whether the right is granted. */
    boolean take(InodeId file, long number);

    /** The service is going to count an open of the file. Must not wait. */
    void onOpening(InodeId file);

    /** Returns whether the service has got the right back. */
    boolean giveBack(InodeId file, long number, List<Lock> held);
  }

  private enum State {
    ASKING,
    HELD,
    RETURNING,
    RESTING
  }

  /** Guarded by the monitor. */
  private static final class Right {
    final InodeId file;
    final long number;
    final LockTable locks = new LockTable();
    final CompletableFuture<Void> answered = new CompletableFuture<>();
    State state = State.ASKING;
    boolean sending;

    /** When it was last used, or began to rest. */
    long since;

    Right(InodeId file, long number) {
      this.file = file;
      this.number = number;
    }
  }

  private final Environment environment;
  private final Service service;
  private final Workers workers;

  @GuardedBy("this")
  private final Map<InodeId, Right> rights = new LinkedHashMap<>();

  @GuardedBy("this")
  private long lastNumber;

  @GuardedBy("this")
  private boolean sweepDue;

  CachedLocks(Environment environment, Service service, Workers workers) {
    this.environment = environment;
    this.service = service;
    this.workers = workers;
  }

  /** See {@link Metadata#lockHere}. */
  boolean lock(InodeId file, Lock lock, boolean wait) throws InterruptedException {
    Right known = find(file);
    if (known != null) {
      environment.await(known.answered);
    } else if (service.isLeaseHeld() && service.mayTake(file)) {
      ask(file);
    }
    return grant(file, lock, wait);
  }

  private synchronized @Nullable Right find(InodeId file) {
    Right right = rights.get(file);
    if (right != null && right.state == State.RESTING && isOlder(right, REST)) {
      rights.remove(file);
      return null;
    }
    return right;
  }

  private boolean isOlder(Right right, Duration age) {
    return environment.nanos() - right.since >= age.toNanos();
  }

  private void ask(InodeId file) {
    Right right;
    synchronized (this) {
      if (rights.size() >= MOST_FILES || rights.containsKey(file)) {
        return;
      }
      right = add(file, ++lastNumber);
    }
    boolean granted = false;
    try {
      granted = service.take(file, right.number);
    } finally {
      onAnswer(right, granted);
      right.answered.complete(null);
    }
  }

  @GuardedBy("this")
  private Right add(InodeId file, long number) {
    Right right = new Right(file, number);
    rights.put(file, right);
    sweepLater();
    return right;
  }

  private synchronized void onAnswer(Right right, boolean granted) {
    if (right.state == State.ASKING) {
      right.state = granted ? State.HELD : State.RESTING;
      right.since = environment.nanos();
    }
  }

  @GuardedBy("this")
  private @Nullable Right held(InodeId file) {
    Right right = rights.get(file);
    if (right == null || right.state != State.HELD) {
      return null;
    }
    right.since = environment.nanos();
    return right;
  }

  private synchronized boolean grant(InodeId file, Lock lock, boolean wait) {
    Right right = held(file);
    if (right == null) {
      return false;
    }
    boolean free = right.locks.conflicting(lock) == null;
    if ((wait && !free) || right.locks.isFull() || !service.isLeaseHeld()) {
      returnSoon(right);
      return false;
    }
    if (!free) {
      throw new FsException(Errno.EAGAIN, "another's lock stands against it");
    }
    right.locks.hold(lock);
    return true;
  }

  /** Returns false if the service has to release the range. */
  synchronized boolean unlock(InodeId file, Lock range) {
    Right right = held(file);
    if (right != null) {
      right.locks.release(range);
    }
    return right != null;
  }

  /** As {@link Metadata#conflicting}. */
  @Nullable Lock conflicting(InodeId file, Lock lock, Supplier<@Nullable Lock> atService) {
    synchronized (this) {
      Right right = held(file);
      if (right != null && service.isLeaseHeld()) {
        return right.locks.conflicting(lock);
      }
    }
    return atService.get();
  }

  /**
   * The service may count a right whose answer was lost. That of an earlier process stays until
   * this one has said which locks it takes over, which is before its first request.
   */
  synchronized void onRecall(InodeId file) {
    Right right = rights.get(file);
    if (right != null && right.state != State.RESTING) {
      returnSoon(right);
    } else if (lastNumber > 0) {
      Right unknown = add(file, lastNumber);
      unknown.answered.complete(null);
      returnSoon(unknown);
    }
  }

  synchronized void onJoined() {
    rights.clear();
  }

  @GuardedBy("this")
  private void returnSoon(Right right) {
    if (beginReturn(right)) {
      workers.executeUnlessClosed(() -> send(right));
    }
  }

  /** Returns whether {@link #send} has to follow. */
  @GuardedBy("this")
  private boolean beginReturn(Right right) {
    if (right.sending) {
      return false;
    }
    right.state = State.RETURNING;
    right.sending = true;
    if (!right.locks.all().isEmpty()) {
      service.onOpening(right.file);
    }
    return true;
  }

  /**
   * After a failure, the next recall or sweep sends the same locks. They do not change any more.
   */
  private void send(Right right) {
    boolean done = service.giveBack(right.file, right.number, right.locks.all());
    synchronized (this) {
      right.sending = false;
      right.state = done ? State.RESTING : State.RETURNING;
      right.since = environment.nanos();
    }
  }

  @GuardedBy("this")
  private void sweepLater() {
    if (!sweepDue && !rights.isEmpty()) {
      sweepDue = true;
      workers.schedule(UNUSED, this::sweep);
    }
  }

  private void sweep() {
    List<Right> all;
    synchronized (this) {
      rights.values().removeIf(right -> right.state == State.RESTING && isOlder(right, REST));
      all = List.copyOf(rights.values());
    }
    for (Right right : all) {
      if (beginReturnIfUnused(right)) {
        send(right);
      }
    }
    synchronized (this) {
      sweepDue = false;
      sweepLater();
    }
  }

  private synchronized boolean beginReturnIfUnused(Right right) {
    return (right.state == State.HELD || right.state == State.RETURNING)
        && isOlder(right, UNUSED)
        && beginReturn(right);
  }
}
