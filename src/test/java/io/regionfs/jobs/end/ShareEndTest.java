package io.regionfs.jobs.end;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.jobs.end.ShareEnd.Step;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShareEndTest {
  private static final int EVENTS = 6;
  private static final int LENGTH = 5;

  /** All sequences of joining, keeping, freezing, hanging up, and signals to a guard or another. */
  @Test
  void filesAreRemovedOnlyWithTheirJobOrToUndoAJoin() {
    for (int sequence = 0; sequence < Math.pow(EVENTS, LENGTH); sequence++) {
      ShareEnd share = new ShareEnd();
      boolean isNew = false;
      boolean isFrozen = false;
      int ends = 0;
      for (int i = 0, rest = sequence; i < LENGTH; i++, rest /= EVENTS) {
        int event = rest % EVENTS;
        if (event == 0 && !share.hasEnded()) {
          share.onJoined();
          isNew = true;
        } else if (event == 1) {
          share.onSettled();
          isNew = false;
        } else if (event == 2 && !share.hasEnded()) {
          share.onFrozen(true);
          isFrozen = true;
        } else if (event > 2) {
          boolean withJob = event == 5;
          List<Step> steps = share.onEnd(event > 3, event != 4);
          String name = "sequence " + sequence + ": " + steps;
          assertThat(steps).as(name).isSorted();
          assertThat(steps.contains(Step.REMOVE)).as(name).isEqualTo(withJob || isNew);
          assertThat(steps.contains(Step.DRAIN)).as(name).isEqualTo(!withJob && isNew);
          assertThat(steps.contains(Step.DELETE_DIRECTORY)).as(name).isEqualTo(withJob);
          assertThat(steps.contains(Step.DELETE_UNLOCKED_DIRECTORY))
              .as(name)
              .isEqualTo(!withJob && ends == 0);
          assertThat(steps.contains(Step.THAW)).as(name).isEqualTo(isFrozen);
          ends++;
        }
        assertThat(share.hasEnded()).isEqualTo(ends > 0);
      }
    }
  }

  @Test
  void atTheEndOfAJobTheMountStaysUntilRunHasEndedOrItsTimeIsOver() {
    ShareEnd share = new ShareEnd();
    assertThat(share.isNeeded(Duration.ZERO)).as("without a command").isFalse();
    share.onCommandStarts(Duration.ofSeconds(25));
    assertThat(share.isNeeded(Duration.ofSeconds(24))).isTrue();
    assertThat(share.isNeeded(Duration.ofSeconds(25))).isFalse();
    share.onDismissed();
    assertThat(share.isNeeded(Duration.ZERO)).isFalse();
  }
}
