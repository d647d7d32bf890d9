package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

/** The checker, on a register. */
class HistoryTest {
  private final Scheduler scheduler = new Scheduler(1);
  private final History history = new History("register", scheduler);

  private History.Call beginWrite(long value) {
    return history.begin(this, "write " + value, state -> value);
  }

  private void read(long value) {
    History.Call call = history.begin(this, "read", LongUnaryOperator.identity());
    history.end(call, "read " + value, state -> state == value ? state : History.IMPOSSIBLE);
  }

  private String verdict() {
    history.check();
    return scheduler.story.failure().orElse("");
  }

  @Test
  void aReadDuringAWriteGetsEitherValue() {
    History.Call write = beginWrite(1);
    read(0);
    read(1);
    history.end(write, "written", state -> 1);
    assertThat(verdict()).isEmpty();
  }

  @Test
  void aReadAfterAWriteIsNeverOlder() {
    history.end(beginWrite(1), "written", state -> 1);
    read(0);
    assertThat(verdict()).endsWith("no order of the calls explains read 0");
  }

  @Test
  void aWriteThatNeverEndsTakesEffectAtAnyTimeButOnlyOnce() {
    var _ = beginWrite(1);
    history.end(beginWrite(2), "written", state -> 2);
    read(2);
    read(1);
    assertThat(verdict()).isEmpty();
    history.end(beginWrite(3), "written", state -> 3);
    read(1);
    assertThat(verdict()).endsWith("no order of the calls explains read 1");
  }

  @Test
  void manyWritesThatNeverEndAreCheckedLikeOne() {
    for (int value = 1; value <= 64; value++) {
      var _ = beginWrite(value);
    }
    read(40);
    read(7);
    assertThat(verdict()).isEmpty();
    read(40);
    assertThat(verdict()).endsWith("no order of the calls explains read 40");
  }
}
