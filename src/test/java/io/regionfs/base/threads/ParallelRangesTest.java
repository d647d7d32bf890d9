package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ParallelRangesTest {
  private static final int THREADS = 4;

  private final Semaphore helpers = new Semaphore(THREADS - 1);
  private final CountDownLatch allBegun = new CountDownLatch(THREADS);
  private final Thread caller = Thread.currentThread();

  private static void await(CountDownLatch latch) throws InterruptedIOException {
    try {
      assertThat(latch.await(30, TimeUnit.SECONDS)).isTrue();
    } catch (InterruptedException e) {
      throw new InterruptedIOException();
    }
  }

  private void run(long end, ParallelRanges.Task task) throws IOException {
    ParallelRanges.Task together =
        (from, to) -> {
          allBegun.countDown();
          await(allBegun);
          task.run(from, to);
        };
    new ParallelRanges(end, 10, together, helpers).runFrom(0);
  }

  @Test
  void allThreadsWorkAtOnceAndEachRangeComesOnce() throws IOException {
    Map<Long, Long> ranges = new ConcurrentHashMap<>();
    run(45, (from, to) -> assertThat(ranges.put(from, to)).isNull());
    assertThat(ranges).isEqualTo(Map.of(0L, 10L, 10L, 20L, 20L, 30L, 30L, 40L, 40L, 45L));
  }

  @Test
  void aHelpersFailureEndsTheWork() {
    IOException failure = new IOException("full");
    ParallelRanges.Task failing =
        (from, to) -> {
          if (!Thread.currentThread().equals(caller)) {
            throw failure;
          }
        };
    assertThatThrownBy(() -> run(Long.MAX_VALUE, failing)).isSameAs(failure);
  }

  @Test
  void anInterruptEndsTheHelpersBeforeTheCallerReturns() {
    AtomicInteger ended = new AtomicInteger();
    CountDownLatch waiting = new CountDownLatch(THREADS - 1);
    ParallelRanges.Task hanging =
        (from, to) -> {
          if (Thread.currentThread().equals(caller)) {
            await(waiting);
            caller.interrupt();
            return;
          }
          try {
            waiting.countDown();
            await(new CountDownLatch(1));
          } finally {
            ended.incrementAndGet();
          }
        };
    assertThatThrownBy(() -> run(10 * THREADS, hanging)).isInstanceOf(InterruptedIOException.class);
    assertThat(Thread.interrupted()).isTrue();
    assertThat(ended).hasValue(THREADS - 1);
    assertThat(helpers.availablePermits()).isEqualTo(THREADS - 1);
  }
}
