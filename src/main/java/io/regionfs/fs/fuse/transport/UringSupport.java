package io.regionfs.fs.fuse.transport;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Whether this host can do FUSE over io_uring. */
public final class UringSupport {
  private static final Path ENABLED = Path.of("/sys/module/fuse/parameters/enable_uring");

  private UringSupport() {}

  /** The reason why it cannot, as a text for users. Empty if no obstacle is known. */
  public static String obstacle() {
    try {
      if (!Files.exists(ENABLED)
          || !HostFeatures.ofThisProcess().has(HostFeature.AWAITS_WRITEBACK)) {
        return "this kernel has no FUSE over io_uring as it is needed: Linux 6.16 and later have";
      }
      if (!Files.readString(ENABLED).strip().equals("Y")) {
        return "FUSE over io_uring is off: echo 1 > " + ENABLED;
      }
      Ring.open(1).close();
      return "";
    } catch (IOException e) {
      return String.valueOf(e.getMessage());
    }
  }
}
