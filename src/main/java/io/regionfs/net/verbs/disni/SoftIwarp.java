package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvContext;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.net.verbs.DeviceLimits;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Works around an error of soft-iWARP. Its driver numbers the pages of a process's queues. Its
 * library mistakes page 144 for a failure (0x90000, SIW_INVAL_UOBJ_KEY in older versions of
 * siw-abi.h). After a dozen connections, the process would get no further queue. A queue that
 * nobody uses therefore occupies that page.
 */
final class SoftIwarp {
  private static final String DEVICE_PREFIX = "siw";
  private static final int BYTES_PER_COMPLETION = 32;
  private static final int MISTAKEN_OFFSET = 0x90000;

  private SoftIwarp() {}

  /** Makes the unused queue, which is closed with the device. Returns null for other devices. */
  static @Nullable CompletionQueue obstacle(IbvContext context, DeviceLimits limits)
      throws IOException {
    return limits.device().startsWith(DEVICE_PREFIX)
        ? CompletionQueue.open(context, (MISTAKEN_OFFSET + KernelPage.BYTES) / BYTES_PER_COMPLETION)
        : null;
  }
}
