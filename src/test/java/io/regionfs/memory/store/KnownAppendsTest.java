package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.proto.EarlierAppends;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A backup has lost its ids ten seconds ago, and gets those of its primary. */
class KnownAppendsTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final ManualEnvironment time = new ManualEnvironment();
  private final KnownAppends backup = KnownAppends.fromNowOn(time);

  @BeforeEach
  void passTime() {
    time.pass(Duration.ofSeconds(10));
  }

  @Test
  void anEarlierLossOfThePrimaryDoesNotHideTheBackups() {
    backup.take(EarlierAppends.newBuilder().setCompleteNanos(60 * SECOND).build());
    assertThat(backup.reachNanos()).isEqualTo(10 * SECOND);
  }

  @Test
  void aLaterLossOfThePrimaryCountsEvenIfItsClockIsFast() {
    backup.take(EarlierAppends.newBuilder().setCompleteNanos(5 * SECOND).build());
    assertThat(backup.reachNanos()).isEqualTo(475 * SECOND / 100);
  }

  @Test
  void aPrimaryThatHasLostNothingMakesUpForTheLoss() {
    backup.take(EarlierAppends.getDefaultInstance());
    assertThat(backup.reachNanos()).isEqualTo(Long.MAX_VALUE);
  }
}
