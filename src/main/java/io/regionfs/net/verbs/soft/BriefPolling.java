package io.regionfs.net.verbs.soft;

import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Lets a thread that waits for bytes poll for a short while before it sleeps. On a quiet machine,
 * waking a thread and its processor takes longer than the network and the peer need for a small
 * transfer: with polling, a program read 4 KiB of another host's file in 37 instead of 138 µs.
 *
 * <p>A thread that polls yields the processor after each look, so that the thread of the peer, or
 * the program that will send the next request, can use it. If another program keeps the processor
 * then, the machine is busy, and polling only delays the transfer. After such a failure, and after
 * one in which no bytes came, the next waits sleep at once: the more failures, the more waits. Used
 * by one thread at a time.
 */
public final class BriefPolling {
  /** The longest time to poll. */
  static final long MOST_NANOS = 200_000;

  /** If a yield takes longer than this, another program has used the processor. */
  static final long BUSY_NANOS = 100_000;

  /** The most waits that sleep at once after a failure on a busy machine. */
  static final int MOST_SKIPPED_BUSY = (1 << 14) - 1;

  /** The most waits that sleep at once after a failure in which no bytes came. */
  static final int MOST_SKIPPED_SILENT = (1 << 8) - 1;

  /** After so many successes, a failure on a busy machine counts half. */
  private static final int SUCCESSES = 64;

  /**
   * How many threads of this process may poll at a time. Half of the processors stay free for
   * threads that have work.
   */
  private static final Semaphore PLACES =
      new Semaphore(Runtime.getRuntime().availableProcessors() / 2);

  private final LongSupplier clock;
  private final Runnable yielding;
  private int toSkip;
  private int skippedBusy;
  private int skippedSilent;
  private int successes;

  public BriefPolling() {
    this(System::nanoTime, Thread::yield);
  }

  BriefPolling(LongSupplier clock, Runnable yielding) {
    this.clock = clock;
    this.yielding = yielding;
  }

  /**
   * Looks again and again until there is something or it is time to sleep.
   *
   * @param look returns whether there was something
   * @return whether there was something
   */
  public boolean until(BooleanSupplier look) {
    if (toSkip > 0) {
      toSkip--;
      return false;
    }
    if (!PLACES.tryAcquire()) {
      return false;
    }
    try {
      return poll(look);
    } finally {
      PLACES.release();
    }
  }

  private boolean poll(BooleanSupplier look) {
    long last = clock.getAsLong();
    long end = last + MOST_NANOS;
    while (!look.getAsBoolean()) {
      yielding.run();
      long now = clock.getAsLong();
      if (now - last > BUSY_NANOS) {
        skippedBusy = Math.min(MOST_SKIPPED_BUSY, 8 * skippedBusy + 7);
        toSkip = skippedBusy;
        return false;
      }
      if (now - end >= 0) {
        skippedSilent = Math.min(MOST_SKIPPED_SILENT, 2 * skippedSilent + 1);
        toSkip = skippedSilent;
        return false;
      }
      last = now;
    }
    skippedSilent = 0;
    if (++successes == SUCCESSES) {
      successes = 0;
      skippedBusy /= 2;
    }
    return true;
  }
}
