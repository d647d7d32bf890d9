package io.regionfs.memory.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.proto.Awaited;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class CallDeduplicatorTest {
  private final CallDeduplicator answers = new CallDeduplicator(SystemEnvironment.ofProcess(), 2);

  /** Returns whether the call was carried out. */
  private boolean send(long client, long sequence, Long... awaited) {
    HomeCall.Builder call =
        HomeCall.newBuilder().setAwaited(Awaited.newBuilder().addAllSequences(List.of(awaited)));
    AtomicBoolean carriedOut = new AtomicBoolean();

    answers.once(
        Request.newBuilder().setClientId(client).setSequence(sequence).setHome(call).build(),
        () -> {
          carriedOut.set(true);
          return Reply.getDefaultInstance();
        },
        reply -> {});
    return carriedOut.get();
  }

  @Test
  void anAnswerIsKeptUntilItsCallerHasIt() {
    assertThat(send(1, 1)).isTrue();
    for (long sequence = 2; sequence < 20_000; sequence++) {
      assertThat(send(1, sequence, 1L)).isTrue();
      assertThat(send(2, sequence)).isTrue();
    }
    assertThat(send(1, 1)).isFalse();
    assertThat(send(1, 19_998, 1L)).as("one that was not awaited any more").isTrue();
  }

  @Test
  void aCallersSlowClockDoesNotHideARestart() {
    ManualEnvironment time = new ManualEnvironment();
    CallDeduplicator restarted = new CallDeduplicator(time, 2);
    time.pass(Duration.ofSeconds(10));

    HomeCall.Builder call = HomeCall.newBuilder();
    assertThat(restarted.mayHaveMissed(call.setUnansweredNanos(9_000_000_000L).build())).isFalse();
    assertThat(restarted.mayHaveMissed(call.setUnansweredNanos(9_600_000_000L).build())).isTrue();
  }

  @Test
  void knowsWhatItHasForgotten() {
    long before = System.nanoTime();
    assertThat(send(1, 1)).isTrue();
    assertThat(send(2, 1)).isTrue();
    assertThat(send(3, 1)).isTrue();

    long nanos = System.nanoTime() - before + 60_000_000_000L;
    assertThat(answers.mayHaveMissed(HomeCall.newBuilder().setUnansweredNanos(nanos).build()))
        .isTrue();
    assertThat(answers.mayHaveMissed(HomeCall.getDefaultInstance())).isFalse();
    assertThat(send(3, 1)).isFalse();
    assertThat(send(1, 1)).isTrue();
  }
}
