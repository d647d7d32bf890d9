package io.regionfs.memory.remote;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;

class ExposureMapTest {
  private static final int BYTES = 300;

  @Test
  void itAgreesWithAnArrayOfAddresses() {
    Random random = new Random(1);
    long[] addresses = new long[BYTES];
    ExposureMap map = ExposureMap.EMPTY;
    for (int key = 1; key < 1000; key++) {
      int from = random.nextInt(BYTES);
      int to = Math.min(BYTES, from + 1 + random.nextInt(30));
      boolean clears = random.nextInt(3) == 0;
      map =
          clears
              ? map.cleared(from, to)
              : map.with(new ExposureMap.Entry(from, to, 1000L * key, key, false));
      long[] found = new long[BYTES];
      for (int at = 0; at < BYTES; at++) {
        if (at >= from && at < to) {
          addresses[at] = clears ? 0 : 1000L * key + at - from;
        }
        found[at] = map.covers(at, at + 1L, false) ? map.at(at).addressOf(at) : 0;
      }
      assertThat(found).isEqualTo(addresses);
    }
  }

  @Test
  void itTakesTheStripesOfALargeFileInOrder() {
    long stripe = 64 << 10;
    ExposureMap map = ExposureMap.EMPTY;
    for (long at = 0; at < 200_000 * stripe; at += 2 * stripe) {
      map = map.with(new ExposureMap.Entry(at, at + stripe, at, 1, true));
    }
    assertThat(map.at(150_001 * stripe).offset()).isEqualTo(150_002 * stripe);
    assertThat(map.without(stripe, 2 * stripe).at(0).offset()).isEqualTo(64 << 20);
  }
}
