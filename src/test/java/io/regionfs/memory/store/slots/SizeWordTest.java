package io.regionfs.memory.store.slots;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.soft.SeatedDevice;
import org.junit.jupiter.api.Test;

/** On a software device that does not heed processors. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
class SizeWordTest extends SizeWordContract {
  SizeWordTest() {
    super(new SeatedDevice(AtomicCapability.DEVICE));
  }

  /** Shows that the tests over this device would find such a mistake. */
  @Test
  void growthIsLostWhenTheHomeUsesItsProcessor() throws Exception {
    long until = System.nanoTime() + PATIENCE.toNanos();
    boolean lost = false;
    while (!lost && System.nanoTime() < until) {
      lost = losesGrowth(CompareAndSwap.BY_PROCESSOR, ROUNDS);
    }
    assertThat(lost).isTrue();
  }
}
