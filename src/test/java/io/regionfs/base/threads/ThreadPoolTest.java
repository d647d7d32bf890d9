package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ThreadPoolTest {
  private static final int SPARE = 4;

  private final ManualEnvironment time = new ManualEnvironment();
  private final AtomicBoolean atLimit = new AtomicBoolean();
  private final AtomicInteger failedStarts = new AtomicInteger();
  private final List<Thread> started = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> release = new CompletableFuture<>();
  private final ThreadPool pool = new ThreadPool(time, "tested", this::start);

  private void start(Thread thread) {
    if (atLimit.get()) {
      failedStarts.incrementAndGet();
      throw new OutOfMemoryError("unable to create native thread");
    }
    started.add(thread);
    thread.start();
  }

  @BeforeEach
  void reachTheLimit() throws InterruptedException {
    pool.keepSpare(SPARE);
    while (pool.lacksSpare()) {
      Thread.sleep(1);
    }
    atLimit.set(true);
  }

  @AfterEach
  void allThreadsEnd() throws InterruptedException {
    release.complete(null);
    pool.close();
    for (Thread thread : started) {
      thread.join();
    }
  }

  private void occupy(int threads) {
    for (int i = 0; i < threads; i++) {
      pool.execute(release::join);
    }
  }

  private CompletableFuture<Thread> submit() {
    return CompletableFuture.supplyAsync(Thread::currentThread, pool);
  }

  @Test
  void spareThreadsRunAnyNumberOfTasks() throws Exception {
    for (var task : Stream.generate(this::submit).limit(1000).toList()) {
      assertThat(task.get()).isIn(started);
    }
    assertThat(failedStarts).hasValue(1);
  }

  @Test
  void tasksBeforeTheLimitTakeNoSpareThread() throws Exception {
    atLimit.set(false);
    occupy(2 * SPARE);
    atLimit.set(true);
    assertThat(submit().get()).isIn(started.subList(0, SPARE));
  }

  @Test
  void aWaitingTaskGetsANewThreadWhenTheLimitIsOver() throws Exception {
    occupy(SPARE);
    CompletableFuture<Thread> task = submit();
    time.pass(ThreadPool.PAUSE);
    assertThat(task).isNotDone();
    atLimit.set(false);
    time.pass(ThreadPool.PAUSE);
    assertThat(task.get()).isSameAs(started.get(SPARE));
  }

  @Test
  void lastingTasksLeaveThreadsForShortOnes() throws Exception {
    assertThat(Stream.generate(() -> pool.tryExecuteLasting(release::join)).limit(SPARE))
        .containsExactly(true, true, true, false);
    assertThat(submit().get()).isIn(started);
  }

  @Test
  void aTaskLeavesNeitherItsFailureNorItsInterruptToTheNext() throws Exception {
    occupy(SPARE - 1);
    pool.execute(() -> {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("expected by the test");
    });
    assertThat(CompletableFuture.supplyAsync(Thread::interrupted, pool).get()).isFalse();
  }

  @Test
  void aLentThreadCanBeJoined() throws Exception {
    Objects.requireNonNull(pool.lend(() -> release.complete(null), true)).join();
    assertThat(release).isDone();
  }
}
