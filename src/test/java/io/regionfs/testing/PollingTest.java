package io.regionfs.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PollingTest {
  private static final Duration LONG = Duration.ofHours(1);

  @Test
  void asksUntilTheConditionHolds() {
    AtomicInteger asked = new AtomicInteger();
    Polling.until("the third time", LONG, Duration.ZERO, () -> asked.incrementAndGet() == 3);
    assertThat(asked).hasValue(3);
  }

  @Test
  void anAnswerThatStaysWrongIsNoTimeOut() {
    assertThatThrownBy(() -> Polling.until("it is free", Duration.ZERO, Duration.ZERO, () -> false))
        .isExactlyInstanceOf(AssertionError.class)
        .hasMessageContaining("it is free");
  }

  @Test
  void theDeadlineOfTheWholeTestDoesNotHideTheWrongAnswer() {
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> Polling.until("it is free", LONG, LONG, () -> false))
        .isExactlyInstanceOf(AssertionError.class);
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void aMissingAnswerStaysATimeOut() {
    TimedOut late = new TimedOut("it hangs");
    Runnable hangs =
        () -> {
          throw late;
        };
    assertThatThrownBy(() -> Polling.untilPassed(LONG, LONG, hangs)).isSameAs(late);
  }
}
