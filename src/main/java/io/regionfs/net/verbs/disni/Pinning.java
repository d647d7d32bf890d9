package io.regionfs.net.verbs.disni;

import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.device.MemlockLimit;

/** Whether memory that peers access is locked, so that it is never paged out. */
public enum Pinning {
  /** {@link #ALWAYS} if locked memory is unlimited, else {@link #ON_DEMAND}. */
  AUTO,
  /** Memory is not locked if the device can handle page faults. Otherwise like {@link #ALWAYS}. */
  ON_DEMAND,
  /** Registered memory is locked: no access ever waits for a page. */
  ALWAYS;

  /** Whether that memory stays unlocked on this device. */
  public boolean pagesOnDemand(DeviceLimits device, MemlockLimit lock) {
    return device.onDemandPaging()
        && (this == ON_DEMAND || (this == AUTO && lock.lockableBytes() < Long.MAX_VALUE));
  }
}
