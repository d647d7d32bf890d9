package io.regionfs.memory.homes;

import io.regionfs.base.threads.Environment;
import io.regionfs.net.verbs.TransferException;
import java.util.concurrent.TimeUnit;

/**
 * How many bytes one batch to a host may move. There is no limit until a batch misses its deadline.
 * Then transfers go in pieces that each have a deadline of their own, so they end on a slow link
 * too, and heartbeats and calls pass between them. The pieces grow again while they are quick.
 *
 * <p>Safe for use by many threads: a lost update only delays the adjustment.
 */
public final class Pace {
  private static final long UNLIMITED = Long.MAX_VALUE / 4;

  /** Pieces end at multiples of this, so no aligned word is torn. */
  private static final long LEAST_BYTES = 4 << 10;

  private static final long FIRST_BYTES = 32 << 10;
  private static final long MOST_BYTES = 16 << 20;
  private static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A link may let a burst through, so a few quick pieces prove nothing. */
  private static final long STEADY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final Environment environment;
  private volatile long pieceBytes = UNLIMITED;
  private volatile long changedAt;

  Pace(Environment environment) {
    this.environment = environment;
  }

  /** Whether a batch with so many bytes has to be executed before it gets more. */
  public boolean exceeds(long bytes, long more) {
    return bytes > 0 && bytes + more > pieceBytes;
  }

  /** Where the piece ends that begins a range. */
  public long pieceEnd(long from, long to) {
    long bytes = pieceBytes;
    return to - from <= bytes ? to : (from + bytes) / LEAST_BYTES * LEAST_BYTES;
  }

  /** Returns the argument for {@link #onDone}. Reads no clock while there is no limit. */
  public long start() {
    return pieceBytes == UNLIMITED ? 0 : environment.nanos();
  }

  public void onDone(long start, long bytes) {
    long limit = pieceBytes;
    if (start == 0 || limit == UNLIMITED) {
      return;
    }
    long now = environment.nanos();
    if (now - start > SLOW_NANOS) {
      change(limit / 2);
    } else if (now - start < QUICK_NANOS && 2 * bytes >= limit && now - changedAt > STEADY_NANOS) {
      change(limit < MOST_BYTES ? 2 * limit : UNLIMITED);
    }
  }

  private void change(long bytes) {
    changedAt = environment.nanos();
    pieceBytes = Math.max(LEAST_BYTES, bytes);
  }

  public void onFailure(TransferException failure) {
    if (failure.reason() == TransferException.Reason.TIMED_OUT) {
      change(Math.min(FIRST_BYTES, pieceBytes / 4));
    }
  }
}
