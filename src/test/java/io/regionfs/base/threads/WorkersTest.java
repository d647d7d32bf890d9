package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class WorkersTest {
  private final Environment environment = SystemEnvironment.ofProcess();
  private final Workers one = new Workers(environment, "one", 1);
  private final List<String> seen = new CopyOnWriteArrayList<>();

  @Test
  void tasksRunInTheirOrderUnderItsNameAlsoAfterAFailure() throws Exception {
    one.execute(() -> seen.add(Thread.currentThread().getName()));
    one.execute(() -> {
      throw new IllegalStateException("as the test wants");
    });
    CompletableFuture.runAsync(() -> seen.add("last"), one).get();
    assertThat(seen).containsExactly("one", "last");
  }

  @Test
  void aThreadThatCannotBeStartedFailsOnlyItsTask() throws Exception {
    AtomicBoolean fails = new AtomicBoolean(true);
    Environment limited =
        new ManualEnvironment() {
          @Override
          public void execute(Runnable task) {
            if (fails.getAndSet(false)) {
              throw new OutOfMemoryError("unable to create native thread");
            }
            super.execute(task);
          }
        };
    Workers workers = new Workers(limited, "limited", 1);
    assertThatThrownBy(() -> workers.execute(() -> seen.add("refused")))
        .isInstanceOf(OutOfMemoryError.class);
    CompletableFuture.runAsync(() -> seen.add("next"), workers).get();
    assertThat(seen).containsExactly("next");
  }

  @Test
  void aTaskThatAnotherThreadHasRunMeanwhileDoesNotFail() {
    List<Runnable> started = new CopyOnWriteArrayList<>();
    Environment limited =
        new ManualEnvironment() {
          @Override
          public void execute(Runnable thread) {
            started.add(thread);
            if (started.size() > 1) {
              started.get(0).run();
              throw new OutOfMemoryError("unable to create native thread");
            }
          }
        };
    Workers workers = new Workers(limited, "limited", 2);
    workers.execute(() -> seen.add("first"));
    workers.execute(() -> seen.add("second"));
    assertThat(seen).containsExactly("first", "second");
  }

  @Test
  void aScheduledTaskRunsWhenItIsDueUnlessTheWorkersAreClosed() throws Exception {
    ManualEnvironment time = new ManualEnvironment();
    Workers workers = new Workers(time, "timed", 1);
    workers.schedule(Duration.ofHours(1), () -> seen.add(Thread.currentThread().getName()));
    workers.schedule(Duration.ofHours(2), () -> seen.add("too late"));
    time.pass(Duration.ofHours(1));
    CompletableFuture.runAsync(() -> seen.add("next"), workers).get();
    workers.closeAndAwait(Duration.ofMinutes(1));
    assertThat(workers.ended()).isDone();
    time.pass(Duration.ofHours(1));
    assertThat(seen).containsExactly("timed", "next");
  }

  @Test
  void closingInterruptsWhatRunsAndDropsTheRest() throws Exception {
    CompletableFuture<Void> begun = new CompletableFuture<>();
    one.execute(() -> {
      begun.complete(null);
      try {
        environment.await(new CompletableFuture<>());
      } catch (InterruptedException e) {
        seen.add("interrupted");
      }
    });
    one.execute(() -> seen.add("waiting"));
    begun.get();
    assertThat(one.ended()).isNotDone();
    one.close();
    one.ended().get();
    assertThat(seen).containsExactly("interrupted");
    assertThatThrownBy(() -> one.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
  }
}
