package io.regionfs.caching.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.disk.DiskTroubles.Kind;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Decides from a disk's last reads whether the next one is worth its time. After a wait in vain,
 * such reads pause for twenty times as long. Safe for use by many threads.
 *
 * <pre>
 * the wait                                the reads that pause
 * a read has missed its deadline          all
 * a few misses in a row, the last slow    those of pieces that are not known to be there
 * a few slow reads in a row               those that the origin answers in half the time
 * </pre>
 */
final class DiskPace {
  private static final int FEW = 4;
  private static final int PAUSE_FACTOR = 20;
  private static final long LONGEST_PAUSE_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long SLOW_MISS_NANOS = Duration.ofMillis(5).toNanos();

  /** A read is slow if it takes this long beyond the time that the bytes of all reads may take. */
  private static final long SLOW_READ_NANOS = Duration.ofMillis(50).toNanos();

  /** That is 100 MB/s. So a busy disk is not taken for a slow one. */
  private static final long NANOS_FOR_A_BYTE = 10;

  record Read(long startNanos, int bytes, long bytesUnderWay) {}

  private final Environment environment;
  private final DiskTroubles troubles;

  @GuardedBy("this")
  private long bytesUnderWay;

  @GuardedBy("this")
  private int overdue;

  @GuardedBy("this")
  private int missesInARow;

  @GuardedBy("this")
  private int slowReadsInARow;

  @GuardedBy("this")
  private long lastReadNanos;

  @GuardedBy("this")
  private long allPausedUntil;

  @GuardedBy("this")
  private long guessesPausedUntil;

  @GuardedBy("this")
  private long slowPausedUntil;

  DiskPace(Environment environment, DiskTroubles troubles) {
    this.environment = environment;
    this.troubles = troubles;
    this.allPausedUntil = environment.nanos();
    this.guessesPausedUntil = allPausedUntil;
    this.slowPausedUntil = allPausedUntil;
  }

  /** The parameters are those of {@link DiskCache#read}. */
  synchronized boolean isWorthAsking(boolean expected, long originNanos) {
    long now = environment.nanos();
    boolean lags = lagsBehind(originNanos);
    if (lags && originNanos > 0) {
      troubles.on(Kind.SLOW, "");
    }
    return isAnswering() && !lags && (expected || now - guessesPausedUntil >= 0);
  }

  /** Only until the pause ends: a disk that gets no writes may have no piece to prove its speed. */
  synchronized boolean lagsBehind(long originNanos) {
    return slowReadsInARow == FEW
        && lastReadNanos > 2 * originNanos
        && environment.nanos() - slowPausedUntil < 0;
  }

  synchronized boolean isAnswering() {
    return overdue == 0 && environment.nanos() - allPausedUntil >= 0;
  }

  synchronized boolean hasOverdue() {
    return overdue > 0;
  }

  synchronized Read begin(int bytes) {
    bytesUnderWay += bytes;
    return new Read(environment.nanos(), bytes, bytesUnderWay);
  }

  synchronized void end(Read read, boolean found) {
    long nanos = environment.nanos() - read.startNanos;
    long busyNanos = NANOS_FOR_A_BYTE * Math.max(read.bytesUnderWay, bytesUnderWay);
    bytesUnderWay -= read.bytes;
    missesInARow = found ? 0 : Math.min(FEW, missesInARow + 1);
    if (found) {
      slowReadsInARow =
          nanos > SLOW_READ_NANOS + busyNanos ? Math.min(FEW, slowReadsInARow + 1) : 0;
      lastReadNanos = nanos;
      slowPausedUntil = endOfPause(read.startNanos);
    } else if (missesInARow == FEW && nanos > SLOW_MISS_NANOS) {
      guessesPausedUntil = endOfPause(read.startNanos);
    }
  }

  /** A read that began then has missed its deadline. */
  synchronized void onOverdue(CompletableFuture<?> reading, long startNanos) {
    troubles.on(Kind.SLOW, "");
    overdue++;
    var _ = reading.whenComplete((done, failure) -> onLateAnswer(startNanos));
  }

  private synchronized void onLateAnswer(long startNanos) {
    allPausedUntil = endOfPause(startNanos);
    overdue--;
  }

  private long endOfPause(long waitedSince) {
    long now = environment.nanos();
    return now + Math.min(LONGEST_PAUSE_NANOS, PAUSE_FACTOR * (now - waitedSince));
  }
}
