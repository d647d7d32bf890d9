package io.regionfs.metadata.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.Lock;
import java.util.Arrays;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LockTableTest {
  private static final int BYTES = 24;

  private final LockTable table = new LockTable();

  private static Lock lock(boolean exclusive, long first, long last) {
    return new Lock(1, false, exclusive, first, last, 7);
  }

  @Test
  void aRangeKeepsItsTimeWhenItIsRepeatedOrCutAndBesideOthers() {
    table.hold(lock(false, 0, 99), OptionalLong.of(1));
    table.hold(lock(false, 10, 19), OptionalLong.of(2));
    table.hold(lock(true, 40, 49), OptionalLong.of(3));
    table.release(lock(false, 0, 9));
    table.hold(lock(true, 200, Long.MAX_VALUE), OptionalLong.empty());
    assertThat(table.all().stream().map(lock -> table.since(lock).orElse(-1)))
        .containsExactly(1L, 3L, 1L, -1L);
  }

  @Test
  void noRangeSeemsOlderThanAnyOfItsBytes() {
    Random random = new Random(118);
    int[] kinds = new int[BYTES]; // 0: free, 1: shared, 2: exclusive
    long[] times = new long[BYTES];
    for (long now = 1; now < 5_000; now++) {
      int first = random.nextInt(BYTES);
      int last = Math.min(BYTES - 1, first + random.nextInt(8));
      int kind = random.nextInt(3);
      if (kind == 0) {
        table.release(lock(false, first, last));
      } else {
        table.hold(lock(kind == 2, first, last), OptionalLong.of(now));
      }
      for (int i = first; i <= last; i++) {
        times[i] = kinds[i] == kind ? times[i] : now;
        kinds[i] = kind;
      }
      for (Lock held : table.all()) {
        long newest =
            Arrays.stream(times, (int) held.first(), (int) held.last() + 1).max().orElseThrow();
        assertThat(table.since(held).orElseThrow()).as("step %d", now).isBetween(newest, now);
      }
    }
  }
}
