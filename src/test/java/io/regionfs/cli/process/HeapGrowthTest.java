package io.regionfs.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HeapGrowthTest {
  private static final long MIB = 1 << 20;

  private long live = 64 * MIB;
  private long heap = live;
  private int collections;
  private final HeapGrowth growth =
      new HeapGrowth(
          () -> heap,
          () -> {
            heap = live;
            collections++;
          });

  @Test
  void garbageDoesNotEnlargeTheHeap() {
    for (int part = 0; part < 1000; part++) {
      heap += 8 * MIB;
      growth.check();
      assertThat(heap).isLessThan(2 * live);
    }
  }

  @Test
  void liveObjectsCostFewCollections() {
    while (live < 8192 * MIB) {
      live += MIB;
      heap += MIB;
      growth.check();
    }
    assertThat(collections).isBetween(1, 20);
  }
}
