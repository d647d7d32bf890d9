package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.SystemEnvironment;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class FanOutTest {
  private static void fanOut(List<Runnable> works) {
    FanOut.run(SystemEnvironment.ofProcess(), works);
  }

  private static void await(CyclicBarrier barrier) {
    try {
      barrier.await();
    } catch (Exception e) {
      throw new FsException(Errno.EINTR, "interrupted", e);
    }
  }

  @Test
  void allWorkAtTheSameTime() {
    CyclicBarrier all = new CyclicBarrier(4);
    AtomicInteger done = new AtomicInteger();
    Runnable work =
        () -> {
          await(all);
          done.incrementAndGet();
        };
    fanOut(Collections.nCopies(4, work));
    assertThat(done).hasValue(4);
  }

  @Test
  void afterAFailureTheOthersEndFirst() {
    CountDownLatch failing = new CountDownLatch(1);
    AtomicBoolean ended = new AtomicBoolean();
    Runnable fails =
        () -> {
          failing.countDown();
          throw new FsException(Errno.EIO, "lost");
        };
    Runnable goesOn =
        () -> {
          try {
            failing.await();
            Thread.sleep(50);
          } catch (InterruptedException e) {
            throw new AssertionError(e);
          }
          ended.set(true);
        };
    assertThatThrownBy(() -> fanOut(List.of(fails, goesOn))).hasMessageContaining("lost");
    assertThat(ended).isTrue();
    ended.set(false);
    assertThatThrownBy(() -> fanOut(List.of(goesOn, fails))).hasMessageContaining("lost");
    assertThat(ended).isTrue();
  }

  @Test
  void anErrorInAnotherThreadIsNoSuccess() {
    Runnable fails =
        () -> {
          throw new OutOfMemoryError("no room");
        };
    assertThatThrownBy(() -> fanOut(List.of(() -> {}, fails))).hasMessageContaining("no room");
  }

  @Test
  void anInterruptEndsAll() {
    CyclicBarrier never = new CyclicBarrier(5);
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> fanOut(Collections.nCopies(4, () -> await(never))))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINTR));
    Thread caller = Thread.currentThread();
    Runnable interrupts = caller::interrupt;
    CyclicBarrier neverEither = new CyclicBarrier(2);
    assertThatThrownBy(() -> fanOut(List.of(interrupts, () -> await(neverEither))))
        .isInstanceOf(FsException.class);
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void eachAttemptIsChecked() {
    AtomicInteger checks = new AtomicInteger();
    AttemptGuard.run(
        checks::incrementAndGet,
        () -> fanOut(Collections.nCopies(3, (Runnable) AttemptGuard::check)));
    assertThat(checks).hasValue(3);
  }
}
