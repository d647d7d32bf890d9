package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

public class PollingTurnTest {
  private static final int SECONDS = 60;

  private final PollingTurn turn = new PollingTurn(false);
  private final BlockingQueue<String> events = new ArrayBlockingQueue<>(16);

  @AfterEach
  void close() {
    turn.close();
  }

  private Thread start(String name, Runnable work) {
    Thread thread = new Thread(work, name);
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  private void takeAndSay() {
    turn.take();
    events.add(Thread.currentThread().getName());
  }

  private String next() throws InterruptedException {
    return String.valueOf(events.poll(SECONDS, TimeUnit.SECONDS));
  }

  @Test
  void aHolderThatServesForLongLosesItsTurn() throws Exception {
    turn.take();
    turn.taken(false, 0);
    Thread other = start("other", this::takeAndSay);
    assertThat(next()).isEqualTo("other");
    other.join();
  }

  @Test
  void aHolderThatWaitsForOtherRequestsPassesItsTurn() throws Exception {
    turn.take();
    start("other", this::takeAndSay);
    assertThat(events.poll(50, TimeUnit.MILLISECONDS)).isNull();
    turn.pass();
    assertThat(next()).isEqualTo("other");
  }

  @Test
  void aHolderThatSleepsKeepsItUntilItHasARequest() throws Exception {
    turn.take();
    turn.taken(false, 0);
    turn.take();
    start("other", this::takeAndSay);
    assertThat(events.poll(50, TimeUnit.MILLISECONDS)).isNull();
    turn.taken(false, 0);
    assertThat(next()).isEqualTo("other");
  }

  @Test
  void theTimerIsSetOnceInAMillisecondAtMost() {
    long start = System.nanoTime();
    for (int i = 0; i < 10_000; i++) {
      turn.take();
      turn.taken(false, 7);
    }
    assertThat(turn.timersSet()).isBetween(1L, 1 + (System.nanoTime() - start) / 1_000_000);
  }

  private boolean serve(boolean waited) throws InterruptedException {
    turn.take();
    boolean keeps = turn.taken(waited, 0);
    TimeUnit.MILLISECONDS.sleep(1); // too long to be called quick
    return keeps;
  }

  @Test
  void aSingleProgramNeedsOneThread() throws Exception {
    for (int i = 0; i < 100; i++) {
      assertThat(serve(false)).isTrue();
    }
  }

  @Test
  void aProgramThatIsFasterThanTheHolderNeedsOneThreadToo() throws Exception {
    for (int i = 0; i < 100; i++) {
      turn.take();
      assertThat(turn.taken(true, i % 4 == 3 ? 0 : 7)).isTrue();
      TimeUnit.MILLISECONDS.sleep(1);
    }
  }

  @Test
  void whenLongRequestsMeetTheTurnIsGivenUp() throws Exception {
    int kept = 0;
    while (serve(true)) {
      assertThat(++kept).isLessThan(100);
    }
  }

  @Test
  void whoLeavesWakesTheNext() throws Exception {
    CountDownLatch mayLeave = new CountDownLatch(1);
    Runnable once =
        () -> {
          takeAndSay();
          try {
            mayLeave.await();
          } catch (InterruptedException e) {
            throw new IllegalStateException(e);
          }
          turn.leave();
        };
    turn.take();
    for (int i = 0; i < 4; i++) {
      start("waits", once);
    }
    assertThat(events.poll(20, TimeUnit.MILLISECONDS)).isNull();
    turn.leave();
    mayLeave.countDown();
    for (int i = 0; i < 4; i++) {
      assertThat(next()).isEqualTo("waits");
    }
  }
}
