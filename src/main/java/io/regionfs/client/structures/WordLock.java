package io.regionfs.client.structures;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Backoff;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * A lock that is a word of a region. It is held for a few steps only. 0: free; otherwise a number
 * that its holder made for this time.
 *
 * <p>A holder that has crashed does not block others for ever. If the word has not changed for
 * {@link #ABANDONED_NANOS}, the next one takes the lock. By then, no write of the former holder can
 * arrive any more:
 *
 * <ul>
 *   <li>It writes only over the connection with which it took the lock, and looks at the lock again
 *       if that was more than {@link #FRESH_NANOS} ago.
 *   <li>If its process stops in between, its heartbeats stop too, and the home ends the connection
 *       after 8 s.
 * </ul>
 */
final class WordLock {
  static final long ABANDONED_NANOS = TimeUnit.SECONDS.toNanos(15);
  private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(60);
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofNanos(20_000), Duration.ofMillis(2));

  private final OrderedBatch batch;
  private final LockClock clock;
  private long word;
  private long token;
  private long since;

  WordLock(OrderedBatch batch, LockClock clock) {
    this.batch = batch;
    this.clock = clock;
  }

  /** Adds steps. Adds the same ones if it is called again. */
  @FunctionalInterface
  interface Part {
    void addTo(OrderedBatch batch) throws IOException;
  }

  /**
   * Takes the lock. In the same run it carries out {@code reads}, which see what the former holder
   * wrote.
   *
   * @throws FsException ETIMEDOUT if others hold it all the time
   */
  void acquire(long at, Part reads) throws IOException {
    word = at;
    long start = clock.nanoTime();
    long seen = 0;
    long seenSince = start;
    long expected = 0;
    token = clock.newToken();
    for (int failures = 1; !tryAcquire(expected, reads); failures++) {
      long now = clock.nanoTime();
      if (batch.old() != seen) {
        seen = batch.old();
        seenSince = now;
      }
      expected = now - seenSince > ABANDONED_NANOS ? seen : 0;
      if (now - start > PATIENCE_NANOS) {
        throw new FsException(Errno.ETIMEDOUT, "others keep the lock at " + word);
      }
      clock.pause(BACKOFF.pause(failures).toNanos());
    }
  }

  private boolean tryAcquire(long expected, Part reads) throws IOException {
    while (true) {
      since = clock.nanoTime();
      batch.clear();
      batch.compareAndSwap(word, expected, token);
      reads.addTo(batch);
      try {
        batch.run();
        // An earlier attempt of unknown outcome may have taken it.
        return batch.old() == expected || batch.old() == token;
      } catch (FsException e) {
        if (e.errno() != Errno.ECONNRESET) {
          throw e;
        }
      }
    }
  }

  /**
   * Carries out steps while the lock is held. If they fail, the lock is free.
   *
   * @throws FsException ECONNRESET if the lock was lost, and nobody can tell whether the steps took
   *     effect
   */
  void run(Part part) throws IOException {
    run(part, false);
  }

  /** Carries out steps, of which the last one frees the lock. */
  void release(Part part) throws IOException {
    run(part, true);
  }

  /** Frees the lock. */
  void release() throws IOException {
    run(nothing -> {}, true);
  }

  private void run(Part part, boolean release) throws IOException {
    boolean isRepeated = false;
    while (true) {
      if ((isRepeated || clock.nanoTime() - since > FRESH_NANOS) && !renew()) {
        if (isRepeated && release && clock.nanoTime() - since < ABANDONED_NANOS / 2) {
          return; // the last step freed the lock
        }
        throw new FsException(Errno.ECONNRESET, "the lock at " + word + " was lost");
      }
      batch.clear();
      part.addTo(batch);
      if (release) {
        batch.writeWord(word, 0);
      }
      batch.keepConnection();
      try {
        batch.run();
        return;
      } catch (FsException e) {
        if (e.errno() != Errno.ECONNRESET) {
          free(e);
          throw e;
        }
        isRepeated = true;
      }
    }
  }

  /** Frees the lock after steps that could not be carried out at all. */
  private void free(FsException failure) {
    batch.clear();
    batch.writeWord(word, 0);
    batch.keepConnection();
    try {
      batch.run();
    } catch (IOException | FsException e) {
      failure.addSuppressed(e);
    }
  }

  /** Makes sure that the lock is still held, with a new number. Returns false if it is not. */
  private boolean renew() throws IOException {
    long held = token;
    long before = since;
    token = clock.newToken();
    if (tryAcquire(held, none -> {})) {
      return true;
    }
    since = before;
    return false;
  }
}
