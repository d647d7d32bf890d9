package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;

class HeartbeatsTest {
  private final Heartbeats heartbeats = new Heartbeats();
  private final InputStream output = heartbeats.listenTo(new ByteArrayInputStream(new byte[100]));

  private boolean isLostWithin(int seconds) {
    boolean lost = false;
    for (long millis = 0; millis < seconds * 1000L; millis += Silence.TICK_MILLIS) {
      lost |= heartbeats.tickAndCheckLoss();
    }
    return lost;
  }

  private void receiveAByte() throws IOException {
    assertThat(output.readNBytes(1)).hasSize(1);
  }

  @Test
  void aHostIsLostAfterAMinuteUntilItSendsAgain() throws IOException {
    assertThat(isLostWithin(59)).isFalse();
    assertThat(isLostWithin(1)).isTrue();
    assertThat(heartbeats.tickAndCheckLoss()).as("the next step does not wait").isTrue();
    receiveAByte();
    assertThat(isLostWithin(59)).isFalse();
  }

  @Test
  void aMessageMayTakeMinutes() throws IOException {
    for (int i = 0; i < 10; i++) {
      receiveAByte();
      assertThat(isLostWithin(30)).isFalse();
    }
  }

  @Test
  void anAgentMayBeSilentWhileItCleansUp() {
    heartbeats.onHangUp();
    assertThat(isLostWithin(120)).isFalse();
  }

  @Test
  void nobodyWaitsUntilALostHostHasCleanedUp() {
    assertThat(isLostWithin(60)).isTrue();
    heartbeats.onHangUp();
    assertThat(heartbeats.tickAndCheckLoss()).isTrue();
  }
}
