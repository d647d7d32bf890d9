package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Hands out device addresses for memory that peers may access. No address is handed out twice. If a
 * peer still uses the address and key of deregistered memory, its access is out of bounds, even if
 * other memory has that key now. The first address is random, so that a restarted process does not
 * repeat its predecessor's addresses.
 *
 * <p>A device address equals the process's own address modulo 2 MiB, for two reasons:
 *
 * <ul>
 *   <li>The kernel requires the same offset in a small page (ib_uverbs_reg_mr).
 *   <li>Only with the same offset in a huge page can a device use one entry for that page (mlx5).
 * </ul>
 */
final class DeviceAddresses {
  private static final long HUGE_PAGE_BYTES = 2L << 20;

  /** Addresses above those of processes: 4 EiB, which last for years. */
  static final DeviceAddresses OF_DEVICES = new DeviceAddresses(1L << 47, 1L << 62);

  private final long from;
  private final long to;

  @GuardedBy("this")
  private long next;

  /** Both limits are multiples of 2 MiB. */
  DeviceAddresses(long from, long to) {
    this.from = from;
    this.to = to;
    this.next = ThreadLocalRandom.current().nextLong(from, to) & -HUGE_PAGE_BYTES;
  }

  /**
   * Returns a device address for {@code length} bytes that the process has at {@code address}. No
   * other memory gets an address in the same huge pages.
   */
  synchronized long take(long address, long length) {
    long offset = address & (HUGE_PAGE_BYTES - 1);
    long pages = (offset + length + HUGE_PAGE_BYTES - 1) / HUGE_PAGE_BYTES;
    if (pages * HUGE_PAGE_BYTES > to - next) {
      next = from;
    }
    long taken = next + offset;
    next += pages * HUGE_PAGE_BYTES;
    return taken;
  }
}
