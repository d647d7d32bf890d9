package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PollingBudgetTest {
  private static final long MILLISECOND = 1_000_000;
  private static final int STEPS = 10_000;

  private final PollingBudget budget = new PollingBudget(0);
  private long now;

  /** In how many steps the thread polls, if each yield takes so long. */
  private int polls(long yieldNanos) {
    int polls = 0;
    for (int i = 0; i < STEPS; i++, now += yieldNanos) {
      if (budget.allowsPolling(now)) {
        budget.onYield(now, now + yieldNanos);
        polls++;
      }
    }
    return polls;
  }

  @Test
  void aSinglePauseDoesNotEndPolling() {
    now = 60_000 * MILLISECOND;
    budget.onYield(0, now);
    assertThat(polls(MILLISECOND / 10)).isEqualTo(STEPS);
  }

  @Test
  void aBusyMachineCostsTwoPercentWhileItIsBusy() {
    assertThat(polls(3 * MILLISECOND)).isBetween(200, 205);
    now += 150 * MILLISECOND;
    assertThat(polls(MILLISECOND / 10)).isEqualTo(STEPS);
  }
}
