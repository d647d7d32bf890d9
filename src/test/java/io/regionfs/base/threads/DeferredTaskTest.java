package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DeferredTaskTest {
  private final ManualEnvironment environment =
      new ManualEnvironment() {
        @Override
        public void execute(Runnable task) {
          task.run();
        }
      };
  private final List<Long> minutesOfRuns = new ArrayList<>();
  private final DeferredTask task =
      new DeferredTask(
          environment,
          "test",
          () -> minutesOfRuns.add(Duration.ofNanos(environment.nanos()).toMinutes()));

  @Test
  void theEarliestRequestServesAllAndLeavesNoTimer() {
    for (int minutes : new int[] {5, 2, 9}) {
      task.runWithin(Duration.ofMinutes(minutes));
    }
    environment.pass(Duration.ofMinutes(10));
    assertThat(environment.timers()).isZero();

    task.runWithin(Duration.ofMinutes(1));
    environment.pass(Duration.ofMinutes(10));
    assertThat(minutesOfRuns).containsExactly(2L, 11L);
  }

  @Test
  void aClosedTaskHasNoTimer() {
    task.runWithin(Duration.ofMinutes(2));
    task.close();
    task.runWithin(Duration.ofMinutes(1));
    assertThat(environment.timers()).isZero();
  }
}
