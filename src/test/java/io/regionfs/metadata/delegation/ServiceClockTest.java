package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ServiceClockTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

  private long real = TimeUnit.DAYS.toNanos(20_000);
  private long hostAhead;
  private final ServiceClock clock =
      new ServiceClock(() -> Instant.EPOCH.plusNanos(real + hostAhead), () -> real - 7);

  private long stampAfterAMoment() {
    real += MILLI;
    return clock.nextStamp();
  }

  @Test
  void theAgeOfAReplyIsNoSkew() {
    clock.heard(real - 3000 * MILLI, 4000 * MILLI);
    assertThat(stampAfterAMoment()).isEqualTo(real);
    assertThat(clock.nextStamp()).isEqualTo(real + 1);
  }

  @ParameterizedTest
  @ValueSource(ints = {-1, 365})
  void stepsOfThisHostsClockDoNotShow(int days) {
    clock.heard(real, 0);
    hostAhead = TimeUnit.DAYS.toNanos(days);
    assertThat(stampAfterAMoment()).isEqualTo(real);
    clock.heard(real, 0);
    assertThat(stampAfterAMoment()).isEqualTo(real);
    hostAhead = 0;
    assertThat(stampAfterAMoment()).isEqualTo(real);
  }

  @ParameterizedTest
  @ValueSource(ints = {-1, 365})
  void stampsAreRightWhenTheServicesClockIsRightAgain(int days) {
    long wrong = TimeUnit.DAYS.toNanos(days);
    clock.heard(real + wrong, 0);
    assertThat(stampAfterAMoment()).isEqualTo(real + wrong);
    clock.heard(real, 0);
    assertThat(stampAfterAMoment()).isEqualTo(real);
  }
}
