package io.regionfs.base.posix.memory;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.ResourceLimits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The addresses that ulimit -v leaves this process. Source: RLIMIT_AS, proc_pid_statm(5). */
public final class AddressSpace {
  private static final int RLIMIT_AS = 9;

  /** For threads and the C heap. The JVM ends if it gets no memory from that. */
  private static final long RESERVED_BYTES = 256 << 20;

  private AddressSpace() {}

  /** How many bytes further mappings may take; Long.MAX_VALUE without a limit. */
  public static long spareBytes() {
    long limit = ResourceLimits.soft(RLIMIT_AS);
    return limit == Long.MAX_VALUE ? limit : Math.max(0, limit - usedBytes() - RESERVED_BYTES);
  }

  private static long usedBytes() {
    try {
      String pages = Files.readString(Path.of("/proc/self/statm"));
      return Long.parseLong(pages.substring(0, pages.indexOf(' '))) * KernelPage.BYTES;
    } catch (IOException e) {
      return 0; // then only the kernel refuses a mapping
    }
  }
}
