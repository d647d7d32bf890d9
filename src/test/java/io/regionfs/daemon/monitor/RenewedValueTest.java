package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class RenewedValueTest {
  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private boolean atOnce = true;
  private long now;
  private int asked;
  private final RenewedValue<Integer> value =
      new RenewedValue<>(
          () -> ++asked,
          Duration.ofSeconds(5),
          () -> now,
          task -> {
            if (atOnce) {
              task.run();
            } else {
              tasks.add(task);
            }
          });

  private void pass(int seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
  }

  @Test
  void theLastValueIsGivenWhileANewOneIsFoundOut() {
    assertThat(value.get()).isEqualTo(1);
    pass(5);
    assertThat(value.get()).isEqualTo(1);
    atOnce = false;
    pass(1);
    assertThat(value.get()).isEqualTo(1);
    assertThat(value.get()).isEqualTo(1);
    assertThat(tasks).hasSize(1);
    tasks.remove().run();
    assertThat(value.get()).isEqualTo(2);
  }

  @Test
  void aMuchOlderValueIsNotGiven() {
    assertThat(value.get()).isEqualTo(1);
    pass(60);
    assertThat(value.get()).isEqualTo(2);
  }
}
