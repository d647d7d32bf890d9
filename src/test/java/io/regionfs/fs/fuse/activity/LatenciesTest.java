package io.regionfs.fs.fuse.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.fuse.protocol.Opcode;
import org.junit.jupiter.api.Test;

class LatenciesTest {
  private final RequestCounts requests = new RequestCounts();

  @Test
  void aBucketEndsWithItsBound() {
    for (int i = 0; i < Latencies.BOUNDS; i++) {
      long bound = Latencies.boundMicros(i) * 1_000;
      assertThat(Latencies.bucket(bound)).isEqualTo(i);
      assertThat(Latencies.bucket(bound + 1)).isEqualTo(i + 1);
    }
    assertThat(Latencies.bucket(0)).isZero();
    assertThat(Latencies.bucket(Long.MAX_VALUE)).isEqualTo(Latencies.BOUNDS);
  }

  @Test
  void whatWasServedIsCountedByKind() {
    for (int i = 0; i < 98; i++) {
      requests.served(Opcode.READ, 3_000);
    }
    Latencies before = requests.of(Opcode.READ);
    requests.served(Opcode.READ, 100_000);
    requests.served(Opcode.READ, 100_000);
    requests.served(Opcode.WRITE, 5_000);
    requests.served(Opcode.INIT, 1);
    requests.served(9999, 1);
    Latencies reads = requests.of(Opcode.READ);
    assertThat(requests.byKind()).containsKeys("read", "write").doesNotContainKey("init");
    assertThat(reads.count()).isEqualTo(100);
    assertThat(reads.meanMicros()).isEqualTo(4);
    assertThat(reads.quantileMicros(0.5)).isEqualTo(4);
    assertThat(reads.quantileMicros(0.99)).isEqualTo(128);
    assertThat(reads.minus(before).count()).isEqualTo(2);
    assertThat(reads.minus(before).meanMicros()).isEqualTo(100);
    assertThat(requests.of(Opcode.WRITE).count()).isEqualTo(1);
    assertThat(requests.byKind().values().stream().mapToLong(Latencies::count).sum())
        .isEqualTo(101);
  }

  @Test
  void noRequestsTakeNoTime() {
    assertThat(Latencies.NONE.meanMicros()).isZero();
    assertThat(Latencies.NONE.quantileMicros(0.99)).isZero();
  }
}
