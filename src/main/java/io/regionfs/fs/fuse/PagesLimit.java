package io.regionfs.fs.fuse;

import io.regionfs.fs.fuse.protocol.FuseLimits;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the machine's limit for how many pages the bytes of one request may lie in (Linux 6.13).
 * If the memory of a write lies in more pages, the kernel splits the write into several requests.
 * With writev(2), many pieces lie in many pages, however short they are. The kernel's own value,
 * 256, is one too few even for a buffer of 1 MiB that does not begin with a page.
 */
final class PagesLimit {
  private static final Logger LOG = LoggerFactory.getLogger(PagesLimit.class);
  static final Path SETTING = Path.of("/proc/sys/fs/fuse/max_pages_limit");

  private PagesLimit() {}

  /** Called before mounting, because existing mounts keep their limit. */
  static void raise() {
    if (KernelSetting.raise(SETTING, FuseLimits.MAX_TRANSFER_PAGES)) {
      LOG.info("Raised {} to {}", SETTING, FuseLimits.MAX_TRANSFER_PAGES);
    }
  }
}
