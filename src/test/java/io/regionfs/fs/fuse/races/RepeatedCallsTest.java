package io.regionfs.fs.fuse.races;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RepeatedCallsTest {
  private static final SystemCall OPENAT2 = new SystemCall(437, 0, 0x1000, 0, 0, 0);

  private final AtomicLong now = new AtomicLong();
  private SystemCall call = OPENAT2;
  private final RepeatedCalls calls = new RepeatedCalls(thread -> call, now::get);

  @Test
  void aCallIsNotRestartedTwiceHoweverLongItWaits() {
    calls.begin(1);
    now.addAndGet(2 * RepeatedCalls.LONGEST.toNanos());
    calls.begin(2);
    assertThat(calls.isRepeating(1)).isTrue();

    call = SystemCall.HIDDEN;
    assertThat(calls.isRepeating(1)).as("the thread has ended").isFalse();
  }
}
