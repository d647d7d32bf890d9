package io.regionfs.fuse.cache;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ScanTest {
  private static final int MIB = 1 << 20;

  private final Scan scan = new Scan();

  private int[] dueAt(IntStream mebibytes) {
    return mebibytes.filter(at -> scan.read((long) at * MIB, MIB)).toArray();
  }

  @Test
  void readsFurtherAheadTheLongerTheScanIs() {
    assertThat(dueAt(IntStream.of(0, 2, 1, 3, 4, 6, 5, 7))).containsExactly(7);
    assertThat(scan.ahead()).isEqualTo(new Scan.Range(8 * MIB, 32 * MIB));

    assertThat(dueAt(IntStream.of(8, 20, 31, 32))).containsExactly(32);
    assertThat(scan.ahead()).isEqualTo(new Scan.Range(33 * MIB, 132 * MIB));
  }

  @Test
  void jumpsAreNoScan() {
    assertThat(dueAt(IntStream.range(0, 1000).map(i -> i * 37 % 1000))).isEmpty();
  }
}
