package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BackoffTest {
  private static final Backoff BACKOFF = Backoff.ofMillis(10, 200);

  private final List<Long> sleptMillis = new ArrayList<>();
  private final Environment environment =
      new ManualEnvironment() {
        @Override
        public void sleep(Duration time) {
          sleptMillis.add(time.toMillis());
        }
      };

  @Test
  void pausesDoubleFromTheFirstToTheLongest() {
    assertThat(IntStream.rangeClosed(1, 7).mapToObj(n -> BACKOFF.pause(n).toMillis()))
        .containsExactly(10L, 20L, 40L, 80L, 160L, 200L, 200L);
  }

  @Test
  void thereIsNoPauseBeforeTheFirstFailure() {
    assertThat(BACKOFF.pause(0)).isZero();
  }

  @Test
  void manyFailuresDoNotOverflowThePause() {
    assertThat(IntStream.rangeClosed(6, 200).mapToObj(BACKOFF::pause))
        .containsOnly(BACKOFF.longest());
    assertThat(BACKOFF.pause(Integer.MAX_VALUE)).isEqualTo(BACKOFF.longest());
  }

  @Test
  void aPauseMayBeShorterThanAMillisecond() {
    Backoff brief = new Backoff(Duration.ofNanos(20_000), Duration.ofMillis(2));
    assertThat(brief.pause(2)).hasNanos(40_000);
  }

  @Test
  void pausesThatCannotGrowAreRefused() {
    assertThatIllegalArgumentException().isThrownBy(() -> Backoff.ofMillis(0, 10));
    assertThatIllegalArgumentException().isThrownBy(() -> Backoff.ofMillis(20, 10));
  }

  @Test
  void jitterCoversHalfToAllOfThePause() throws InterruptedException {
    for (int i = 0; i < 200; i++) {
      BACKOFF.sleepWithJitter(environment, 1);
    }
    assertThat(sleptMillis).containsOnly(5L, 6L, 7L, 8L, 9L, 10L);
  }

  @Test
  void anInterruptEndsAPauseWithTheCallersFailure() {
    Environment real = SystemEnvironment.ofProcess();
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> real.sleep(Duration.ofMinutes(1), IllegalStateException::new))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isFalse();
  }
}
