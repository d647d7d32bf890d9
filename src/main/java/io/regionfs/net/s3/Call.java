package io.regionfs.net.s3;

import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.SystemEnvironment;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The attempts of one request. An attempt is awaited while its bytes move, and is repeated unless
 * its failure is known to be final. For one thread at a time.
 */
final class Call<T> implements AutoCloseable {
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final Backoff BACKOFF = Backoff.ofMillis(50, 2000);

  /** Beyond this, a body that stalls again and again earns no more patience. */
  private static final long LONG_STALL_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** A doubtful failure is final when it has come so often. */
  static final int DOUBTFUL_ATTEMPTS = 3;

  private final BucketClient bucketClient;
  private final BucketClient.Request<T> request;
  private final Failures failures;
  private final RetryPolicy retryPolicy;
  private @Nullable Attempt attempt;
  private Streak streak = new Streak();
  private long silenceNanos;

  /** The failures since an attempt last brought bytes that are kept. */
  private static final class Streak {
    int silent;
    int doubtful;
    @Nullable Long sinceNanos;
    int pauses;

    /** When its first attempt last moved a byte; null while that one runs. */
    @Nullable Long stuckNanos;
  }

  Call(
      BucketClient bucketClient,
      BucketClient.Request<T> request,
      Failures failures,
      RetryPolicy retryPolicy) {
    this.bucketClient = bucketClient;
    this.request = request;
    this.failures = failures;
    this.retryPolicy = retryPolicy;
    this.silenceNanos =
        Math.max(retryPolicy.silence().toNanos(), 2 * bucketClient.usualSilenceNanos());
  }

  T await() throws IOException {
    while (true) {
      T result = await(Duration.ZERO);
      if (result != null) {
        return result;
      }
    }
  }

  /** Returns null after about this time, and leaves the attempt running. */
  @Nullable T await(Duration time) throws IOException {
    long start = System.nanoTime();
    try {
      T result;
      do {
        result = step();
      } while (result == null && System.nanoTime() - start < time.toNanos());
      return result;
    } catch (InterruptedException e) {
      throw BucketClient.interrupted();
    }
  }

  private @Nullable T step() throws BucketException, InterruptedException {
    Attempt current = attempt != null ? attempt : new Attempt();
    attempt = current;
    try {
      T result = current.answer.get(LOOK_NANOS, TimeUnit.NANOSECONDS);
      attempt = null;
      bucketClient.onAnswer(current.longestSilenceNanos);
      return request.checked(result);
    } catch (TimeoutException e) {
      long silence = current.measureSilence();
      tellSilence(current, silence);
      if (silence >= silenceNanos) {
        onSilence(current);
      }
    } catch (ExecutionException | BucketException e) {
      onFailure(current, failures.of(e));
    }
    return null;
  }

  private void tellSilence(Attempt current, long silence) {
    // An attempt that has moved bytes may well succeed.
    long nanos = current.hasMoved() ? silence : stuckFor(current);
    if (nanos >= 2 * bucketClient.usualSilenceNanos()) {
      bucketClient.notices().onWaiting(nanos, () -> "" + silenceOf(nanos).getMessage());
    }
  }

  private long stuckFor(Attempt current) {
    return System.nanoTime() - (streak.stuckNanos != null ? streak.stuckNanos : current.movedNanos);
  }

  private BucketException silenceOf(long nanos) {
    long seconds = TimeUnit.NANOSECONDS.toSeconds(nanos);
    return failures.of(new TimeoutException("silent for " + seconds + " s"));
  }

  private void onSilence(Attempt silent) throws BucketException {
    bucketClient.connections().onFailure(silent.way);
    boolean advanced = abandon(silent);
    if (!advanced && ++streak.silent >= retryPolicy.silentAttempts()) {
      throw silenceOf(silenceNanos);
    }
    if (!advanced || silenceNanos < LONG_STALL_NANOS) {
      silenceNanos *= 2;
    }
  }

  private void onFailure(Attempt failed, BucketException failure)
      throws BucketException, InterruptedException {
    if (!abandon(failed) && failure.kind().isTransient()) {
      bucketClient.connections().onFailure(failed.way);
    }
    long now = System.nanoTime();
    long since = streak.sinceNanos != null ? streak.sinceNanos : now;
    streak.sinceNanos = since;
    boolean repeats =
        failure.isDoubtful()
            ? ++streak.doubtful < DOUBTFUL_ATTEMPTS && !retryPolicy.retrying().isZero()
            : failure.kind().isTransient() && now - since < retryPolicy.retrying().toNanos();
    if (!repeats) {
      throw failure;
    }
    bucketClient.notices().onWaiting(stuckFor(failed), () -> "" + failure.getMessage());
    BACKOFF.sleepWithJitter(SystemEnvironment.ofProcess(), ++streak.pauses);
  }

  /** Returns whether the attempt has brought bytes that are kept. */
  private boolean abandon(Attempt failed) {
    close();
    if (request.keptBytes() > failed.keptBefore) {
      streak = new Streak();
      return true;
    }
    if (streak.stuckNanos == null) {
      streak.stuckNanos = failed.movedNanos;
    }
    return false;
  }

  /** Ends a running attempt. */
  @Override
  public void close() {
    if (attempt != null) {
      attempt.answer.cancel(true);
      attempt = null;
      request.abort();
    }
  }

  private final class Attempt {
    private final int way = bucketClient.connections().way();
    private final long keptBefore = request.keptBytes();
    private final AtomicLong received = new AtomicLong();
    private final CompletableFuture<T> answer = bucketClient.send(request, received);
    private final long progressBefore = request.progress();
    private long progress = progressBefore;
    private long movedNanos = System.nanoTime();
    private long longestSilenceNanos;

    boolean hasMoved() {
      return progress != progressBefore;
    }

    /** Returns for how many nanoseconds no byte has moved. */
    long measureSilence() {
      long now = System.nanoTime();
      long before = progress;
      progress = received.get() + request.progress();
      if (progress != before) {
        movedNanos = now;
      }
      longestSilenceNanos = Math.max(longestSilenceNanos, now - movedNanos);
      return now - movedNanos;
    }
  }
}
