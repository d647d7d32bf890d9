package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class WatchPauseTest {
  private static Duration pause(long lookedMillis, long names) {
    return ClusterWatchService.pause(Duration.ofMillis(lookedMillis), names);
  }

  @Test
  void largeDirectoriesAreListedSeldom() {
    assertThat(pause(5, 20)).hasMillis(50);
    assertThat(pause(300, 10_000)).hasMillis(3_000);
  }

  /** Else changes would be reported seconds later, because another host was slow once. */
  @Test
  void aSlowAnswerIsNoReasonForALongPause() {
    assertThat(pause(2_000, 20)).hasMillis(120);
  }
}
