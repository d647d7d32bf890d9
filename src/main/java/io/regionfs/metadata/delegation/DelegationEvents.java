package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.proto.Operation;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs the events of a {@link DelegationState} one at a time, each in the thread that brings it.
 * The lock is held for one event, and no other class can take it. After each event, the sender is
 * set to run when the journal's next call is due. An idle journal has no timer and no thread.
 */
final class DelegationEvents implements AutoCloseable {
  private static final long CLOSE_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final Duration NO_THREAD_PAUSE = Duration.ofMillis(100);

  private final Environment environment;
  private final DelegationState state;
  private final @Nullable Duration patience;
  private final Runnable send;
  private final Workers sender;
  private final Lock lock;
  private final Condition changed;

  /** Null unless the sender is going to run, at {@link #alarmTime}. */
  private Environment.@Nullable Timer alarm;

  private long alarmTime;

  /** Nobody waits longer than this, by {@link Environment#nanos}; null: there is no such limit. */
  private @Nullable Long lastWaits;

  /**
   * @param patience how long a call waits for the service; null: without limit
   * @param send makes the call that is due, if any
   */
  DelegationEvents(
      Environment environment, DelegationState state, @Nullable Duration patience, Runnable send) {
    this.environment = environment;
    this.state = state;
    this.patience = patience;
    this.send = send;
    this.sender = new Workers(environment, "delegated-commands", 1);
    this.lock = environment.newLock();
    this.changed = lock.newCondition();
    environment.checkAfterEachEvent(state::checkInvariants);
  }

  /** Asks something about an inode, and changes nothing. */
  boolean test(BiPredicate<DelegationState, InodeId> question, InodeId inode) {
    lock.lock();
    try {
      return question.test(state, inode);
    } finally {
      lock.unlock();
    }
  }

  /** Runs an event, after which the waiting threads bring theirs again. */
  <T extends @Nullable Object> T call(Function<DelegationState, T> event) {
    lock.lock();
    try {
      changed.signalAll();
      return event.apply(state);
    } finally {
      leave();
    }
  }

  /** As {@link #call}. */
  void run(Consumer<DelegationState> event) {
    boolean _ =
        call(now -> {
          event.accept(now);
          return true;
        });
  }

  /** Repeats the event of a blocking call until it returns something else than a wait. */
  NextAction nextStep(Caller caller, Function<DelegationState, NextAction> event) {
    try {
      lock.lockInterruptibly();
      try {
        NextAction action = event.apply(state);
        while (action instanceof NextAction.Wait wait) {
          awaitChange(Math.min(wait.mostNanos(), nanosLeft(caller)));
          action = event.apply(state);
        }
        return action;
      } finally {
        leave();
      }
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted at a delegated directory", e);
    }
  }

  /** Returns when the state is as wanted. */
  void await(Caller caller, Predicate<DelegationState> wanted) {
    NextAction _ = nextStep(caller, now -> wanted.test(now) ? NextAction.NONE : NextAction.WAIT);
  }

  @SuppressWarnings("WaitNotInLoop") // the caller loops
  private void awaitChange(long mostNanos) throws InterruptedException {
    state.journal.onWait();
    try {
      setAlarm();
      var _ = changed.awaitNanos(mostNanos);
    } finally {
      state.journal.onWaitEnded();
    }
  }

  /** ETIMEDOUT if there are none. */
  private long nanosLeft(Caller caller) {
    long now = environment.nanos();
    long waited = now - caller.start;
    long left = caller.nanosLeft(now);
    left = patience == null ? left : Math.min(left, patience.toNanos() - waited);
    left = lastWaits == null ? left : Math.min(left, lastWaits - now);
    if (left <= 0) {
      long seconds = TimeUnit.NANOSECONDS.toSeconds(waited);
      throw new FsException(
          Errno.ETIMEDOUT, "the metadata service did not answer for " + seconds + " s");
    }
    return left;
  }

  /** No thread waits longer than this from now on. */
  void giveUpAfter(Duration limit) {
    run(_ -> lastWaits = environment.nanos() + limit.toNanos());
  }

  private void leave() {
    try {
      setAlarm();
    } finally {
      lock.unlock();
    }
  }

  private void setAlarm() {
    long now = environment.nanos();
    long delay = state.journal.nanosUntilDue(state.holdsAny(), now);
    if (delay == JournalState.NEVER || (alarm != null && now + delay - alarmTime >= 0)) {
      return;
    }
    clearAlarm();
    alarmTime = now + delay;
    if (delay > 0) {
      alarm = environment.schedule(Duration.ofNanos(delay), this::startSender);
    } else {
      alarm = () -> {};
      startSender();
    }
  }

  private void clearAlarm() {
    if (alarm != null) {
      alarm.cancel();
      alarm = null;
    }
  }

  private void startSender() {
    try {
      if (!sender.isClosed()) {
        sender.execute(send);
      }
    } catch (OutOfMemoryError e) { // no thread can be started now
      var _ = environment.schedule(NO_THREAD_PAUSE, this::startSender);
    }
  }

  /** For the sender: as {@link JournalState#beginCall}. */
  @Nullable Operation beginCall() {
    lock.lock();
    try {
      clearAlarm();
      return state.journal.beginCall(state.holdsAny());
    } finally {
      leave();
    }
  }

  /** Sends the rest, and tells the service that this node is idle. */
  @Override
  public void close() {
    run(now -> now.journal.onClose());
    lock.lock();
    try {
      for (long left = CLOSE_NANOS; left > 0 && !state.journal.hasEnded(); ) {
        left = changed.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      state.journal.end();
      clearAlarm();
      changed.signalAll();
      sender.close();
      lock.unlock();
    }
    try {
      environment.await(sender.ended());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
