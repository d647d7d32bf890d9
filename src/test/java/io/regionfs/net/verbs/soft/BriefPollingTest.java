package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIf;

/** When a thread polls, without a clock. */
@DisabledIf(value = "hasOneProcessor", disabledReason = "with one processor nobody polls")
class BriefPollingTest {
  private long now;
  private long yieldNanos = 2_000;
  private int looks;
  private final BriefPolling polling = new BriefPolling(() -> now, () -> now += yieldNanos);

  static boolean hasOneProcessor() {
    return Runtime.getRuntime().availableProcessors() == 1;
  }

  /** Whether the bytes were found that come with this look; 0 for none. */
  private boolean poll(int successfulLook) {
    looks = 0;
    return polling.until(() -> ++looks == successfulLook);
  }

  @Test
  void pollsUntilThereAreBytes() {
    assertThat(poll(1)).isTrue();
    assertThat(poll(30)).isTrue();
    assertThat(looks).isEqualTo(30);
  }

  @Test
  void pollsOnlyBriefly() {
    assertThat(poll(0)).isFalse();
    assertThat(now).isEqualTo(BriefPolling.MOST_NANOS);
  }

  @Test
  void sleepsMoreOftenTheLongerNothingComes() {
    int polled = 0;
    for (int i = 0; i < 10_000; i++) {
      assertThat(poll(0)).isFalse();
      polled += looks > 0 ? 1 : 0;
    }
    assertThat(polled).isBetween(10_000 / 256, 60);
    while (looks == 0) {
      poll(1);
    }
    assertThat(poll(0)).isFalse();
    assertThat(poll(1)).as("one wait sleeps after the first failure").isFalse();
    assertThat(poll(1)).isTrue();
  }

  @Test
  void hardlyPollsOnABusyMachine() {
    yieldNanos = 3_000_000;
    int polled = 0;
    for (int i = 0; i < 100_000; i++) {
      assertThat(poll(2)).isFalse();
      polled += looks > 0 ? 1 : 0;
    }
    assertThat(polled).isLessThan(15);
  }

  @Test
  void aFewSuccessesDoNotMakeABusyMachineQuiet() {
    yieldNanos = 3_000_000;
    for (int i = 0; i < 100_000; i++) {
      poll(2);
    }
    while (!poll(1)) {
      assertThat(looks).isZero();
    }
    assertThat(poll(2)).isFalse();
    int slept = 0;
    while (!poll(1)) {
      slept++;
    }
    assertThat(slept).isEqualTo(BriefPolling.MOST_SKIPPED_BUSY);
  }
}
