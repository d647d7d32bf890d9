package io.regionfs.fs.fuse;

import io.regionfs.fs.fuse.protocol.FuseLimits;
import java.nio.file.Path;

/**
 * Raises how much the kernel reads at once for a mapping that is read in sequence. The new value is
 * one request of the largest size, instead of the 128 KiB that INIT can agree on.
 *
 * <p>The kernel also reads as much around a page that is touched at random, unless the program
 * calls madvise(2). The kernel should notice random access after a hundred misses. But it counts
 * the neighbours that it mapped with each page as hits (seen on Linux 6.18).
 *
 * <p>Up to Linux 6.18 the value also limits the requests of read(2). It does not affect files that
 * were opened before.
 */
final class KernelReadAhead {
  static final int KIB = FuseLimits.MAX_TRANSFER_BYTES / 1024;

  private KernelReadAhead() {}

  /** The file with the setting of a mount, which is given by its device number, major:minor. */
  static Path setting(String device) {
    return KernelSetting.ofMount(device, "read_ahead_kb");
  }

  static void raise(String device) {
    KernelSetting.raise(setting(device), KIB);
  }
}
