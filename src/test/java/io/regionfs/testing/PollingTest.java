package io.regionfs.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PollingTest {

  @Test
  void asksUntilTheConditionHolds() {
    AtomicInteger asked = new AtomicInteger();
    Polling.await("the third time", () -> asked.incrementAndGet() == 3);
    assertThat(asked).hasValue(3);
  }

  @Test
  void anAnswerThatStaysWrongIsShown() {
    assertThatThrownBy(() ->
            Polling.awaitPassed(Duration.ZERO, () -> assertThat("used").isEqualTo("it is free")))
        .isExactlyInstanceOf(AssertionError.class)
        .hasMessageContaining("it is free");
  }

  @Test
  void theDeadlineOfTheWholeTestDoesNotHideTheWrongAnswer() {
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> Polling.await("it is free", () -> false))
        .isExactlyInstanceOf(AssertionError.class);
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void aMissingAnswerStaysATimeOut() {
    TimedOut late = new TimedOut("it hangs");
    Polling.Assertions hangs =
        () -> {
          throw late;
        };
    assertThatThrownBy(() -> Polling.awaitPassed(hangs)).isSameAs(late);
  }
}
