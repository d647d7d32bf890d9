package io.regionfs.daemon.state;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.store.keys.MappingBudget;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.Pinning;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * How much of the lent memory may be registered with the device at a time. This is its share of the
 * {@link MemlockBudget}, and half of the device's memory regions.
 *
 * @param registrations the most pieces that may be registered
 */
record PinBudget(long bytes, int registrations) {
  /** At least so much, so that pieces of a useful size fit even if the node lends little. */
  private static final long LEAST_BYTES = 64L << 20;

  /**
   * Readers, writers and read-only hosts have keys of their own, and replaced keys stay a while.
   */
  private static final int KEYS_PER_BYTE = 4;

  static PinBudget of(long lentBytes, @Nullable DeviceLimits device, FabricRequest fabric)
      throws IOException {
    return of(
        lentBytes,
        device,
        fabric.pinning(),
        MemlockLimit.ofThisProcess().sharedBy(fabric.lanes().links()));
  }

  /**
   * @param device null: the software device, which does not lock memory
   */
  static PinBudget of(
      long lentBytes, @Nullable DeviceLimits device, Pinning pinning, MemlockLimit lock) {
    long wanted =
        Math.max(KEYS_PER_BYTE * Math.min(lentBytes, Long.MAX_VALUE / KEYS_PER_BYTE), LEAST_BYTES);
    if (device == null) {
      return new PinBudget(wanted, MappingBudget.OF_PROCESS.softKeys());
    }
    boolean locks = !pinning.pagesOnDemand(device, lock);
    long lockable =
        locks ? new MemlockBudget(lock.lockableBytes()).exposureBytes() : Long.MAX_VALUE;
    long registrations =
        Math.min(MappingBudget.OF_PROCESS.deviceKeys(), device.registrations() / 2);
    return new PinBudget(
        Math.max(2L * KernelPage.BYTES, Math.min(wanted, lockable)),
        (int) Math.max(2, registrations));
  }
}
