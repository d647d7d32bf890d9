package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.memory.store.keys.MappingBudget;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.disni.Pinning;
import org.junit.jupiter.api.Test;

class PinBudgetTest {
  private static final long MIB = 1 << 20;
  private static final MemlockLimit NONE = new MemlockLimit(Long.MAX_VALUE, false);
  private static final MemlockLimit SMALL = new MemlockLimit(32 * MIB, false);

  private static DeviceLimits device(long registrations, boolean onDemand) {
    return new DeviceLimits(
        "d",
        1,
        "RoCE",
        AtomicCapability.NONE,
        registrations,
        1 << 30,
        1024,
        4096,
        16,
        0,
        4096,
        onDemand);
  }

  @Test
  void theSoftwareDeviceLocksNothing() {
    assertThat(PinBudget.of(1024 * MIB, null, Pinning.ON_DEMAND, SMALL))
        .isEqualTo(new PinBudget(4096 * MIB, MappingBudget.OF_PROCESS.softKeys()));
  }

  @Test
  void filesGetOnlyTheirShareOfWhatMayBeLocked() {
    DeviceLimits device = device(1_000_000, false);
    assertThat(PinBudget.of(1024 * MIB, device, Pinning.ON_DEMAND, SMALL).bytes())
        .isEqualTo(8 * MIB);
    assertThat(PinBudget.of(1024 * MIB, device, Pinning.ON_DEMAND, NONE).bytes())
        .isEqualTo(4096 * MIB);
    assertThat(PinBudget.of(MIB, device, Pinning.ON_DEMAND, NONE).bytes()).isEqualTo(64 * MIB);
    MemlockLimit privileged = new MemlockLimit(64 << 10, true);
    assertThat(PinBudget.of(1024 * MIB, device, Pinning.ON_DEMAND, privileged).bytes())
        .isEqualTo(4096 * MIB);
  }

  @Test
  void whatIsPagedOnDemandIsNotLocked() {
    DeviceLimits device = device(1_000_000, true);
    assertThat(PinBudget.of(1024 * MIB, device, Pinning.ON_DEMAND, SMALL).bytes())
        .isEqualTo(4096 * MIB);
    assertThat(PinBudget.of(1024 * MIB, device, Pinning.ALWAYS, SMALL).bytes()).isEqualTo(8 * MIB);
  }

  @Test
  void halfOfTheDevicesRegionsAreLeftToTheNode() {
    assertThat(PinBudget.of(MIB, device(100, false), Pinning.ON_DEMAND, NONE).registrations())
        .isEqualTo(50);
    assertThat(PinBudget.of(MIB, device(1, false), Pinning.ON_DEMAND, NONE).registrations())
        .isEqualTo(2);
  }

  @Test
  void memoryIsPinnedByDefaultIfLockedMemoryIsUnlimited() {
    assertThat(Pinning.AUTO.pagesOnDemand(device(100, true), NONE)).isFalse();
    assertThat(Pinning.AUTO.pagesOnDemand(device(100, true), SMALL)).isTrue();
    assertThat(Pinning.AUTO.pagesOnDemand(device(100, false), SMALL)).isFalse();
  }
}
