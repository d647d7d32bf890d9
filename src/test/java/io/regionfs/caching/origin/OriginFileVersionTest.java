package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OriginFileVersionTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  @ParameterizedTest
  @ValueSource(longs = {10, 1000})
  void aChangeAfterThePauseGetsAnotherTimeAlsoFromAWrongClock(long tickMillis) {
    Random random = new Random(Seeds.choose());
    for (int i = 0; i < 10_000; i++) {
      long skewMillis = random.nextLong(-1, 2) * random.nextLong(1L << random.nextInt(18));
      Instant written = START.plusMillis(random.nextInt(5000));
      Instant imported = written.plusMillis(random.nextLong(2 * tickMillis));
      Instant asked = imported.plusMillis(random.nextLong(2 * tickMillis));
      long ctime = stamp(written.plusMillis(skewMillis), tickMillis);

      Duration pause = new OriginFileVersion(1, ctime, ctime).untilSettled(imported, asked);

      assertThat(stamp(asked.plus(pause).plusMillis(skewMillis), tickMillis)).isGreaterThan(ctime);
      assertThat(pause).isLessThan(Duration.ofMillis(2100));
    }
  }

  private static long stamp(Instant time, long tickMillis) {
    return time.toEpochMilli() / tickMillis * tickMillis * 1_000_000;
  }

  @Test
  void anOldFileIsReadAtOnce() {
    long ctime = stamp(START.minusSeconds(3600), 1000);
    assertThat(new OriginFileVersion(1, ctime, ctime).untilSettled(START, START)).isZero();
  }
}
