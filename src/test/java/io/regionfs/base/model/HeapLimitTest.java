package io.regionfs.base.model;

import static io.regionfs.base.model.FakeHeap.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class HeapLimitTest {
  private final FakeHeap heap = new FakeHeap();
  private final HeapLimit limit = heap.limit;

  @Test
  void aLargeAdditionIsRefusedAheadWithTheHeapThatItNeeds() {
    heap.live = 10 * MIB;
    heap.oldGarbage = 40 * MIB;
    assertThat(limit.refusalOf(45 * MIB)).isEmpty();
    assertThat(limit.refusalOf(100 * MIB)).contains("100 MiB", "-Xmx201m");
    assertThat(limit.isFull()).isFalse();
  }

  @Test
  void refusesNearSixtyPercentAfterFewCollections() {
    long kibibytes = 0;
    while (limit.admits(1024)) {
      heap.live = ++kibibytes * 1024;
      assertThat(heap.live).isLessThan(64 * MIB);
    }
    assertThat(heap.live).isGreaterThan(60 * MIB);
    assertThat(heap.collections()).isLessThan(10);
    assertThat(limit.refusal()).contains("100 MiB", "REGIONFS_JAVA_OPTS=-Xmx200m");
  }

  @Test
  void garbageIsNoReasonToRefuse() {
    heap.live = 10 * MIB;
    heap.oldGarbage = 55 * MIB;
    assertThat(limit.admits(MIB)).isTrue();
  }

  @Test
  void refusalsStartNoCollectionUntilASecondHasPassed() {
    heap.setFull(true);
    heap.live = 0;
    assertThat(limit.admits(1)).isFalse();
    assertThat(heap.collections()).isEqualTo(1);
    heap.nanos = TimeUnit.SECONDS.toNanos(1);
    assertThat(limit.admits(1)).isTrue();
  }

  @Test
  void troubleEndsWithoutAnotherAttemptToGrow() {
    assertThat(limit.trouble()).isEmpty();
    heap.setFull(true);
    assertThat(limit.trouble()).contains("no new files", "-Xmx200m");
    heap.live = 0;
    heap.nanos = TimeUnit.SECONDS.toNanos(1);
    assertThat(limit.trouble()).isEmpty();
  }

  @Test
  void theOldGenerationOfThisProcessIsFound() {
    JvmHeap real = new JvmHeap();
    long before = real.collections();
    real.collect();
    assertThat(real.collections()).isGreaterThan(before);
    assertThat(real.old()).isBetween(1L, real.max());
  }
}
