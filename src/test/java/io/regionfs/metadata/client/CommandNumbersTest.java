package io.regionfs.metadata.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.testing.Polling;
import org.junit.jupiter.api.Test;

class CommandNumbersTest {
  private final CommandNumbers sequences = new CommandNumbers(SystemEnvironment.ofProcess());

  @Test
  void acknowledgesOnlyWhatHasEndedWithoutGaps() throws InterruptedException {
    assertThat(sequences.begin()).isEqualTo(1);
    assertThat(sequences.begin()).isEqualTo(2);
    assertThat(sequences.begin()).isEqualTo(3);
    sequences.end(2);
    assertThat(sequences.acknowledged()).isZero();
    sequences.end(1);
    assertThat(sequences.acknowledged()).isEqualTo(2);
    sequences.end(3);
    assertThat(sequences.acknowledged()).isEqualTo(3);
    assertThat(sequences.begin()).isEqualTo(4);
  }

  @Test
  void waitsWhileTheOldestIsTooFarBehind() throws InterruptedException {
    for (int i = 1; i <= CommandNumbers.WINDOW; i++) {
      sequences.begin();
      if (i > 1) {
        sequences.end(i);
      }
    }
    Thread waiting =
        new Thread(() -> {
          try {
            sequences.end(sequences.begin());
          } catch (InterruptedException e) {
            throw new IllegalStateException(e);
          }
        });
    waiting.start();
    Polling.await(() -> waiting.getState() == Thread.State.TIMED_WAITING);
    assertThat(sequences.acknowledged()).isZero();
    sequences.end(1);
    waiting.join(60_000);
    assertThat(waiting.isAlive()).isFalse();
    assertThat(sequences.acknowledged()).isEqualTo(CommandNumbers.WINDOW + 1);
  }
}
