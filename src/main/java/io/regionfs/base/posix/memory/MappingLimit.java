package io.regionfs.base.posix.memory;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** How many mappings a process may have: vm.max_map_count. */
public final class MappingLimit {
  private static final int KERNEL_DEFAULT = 65_530;

  /** Half as many mappings of 64 MiB take a quarter of the address space. */
  private static final int MOST = 1 << 20;

  private MappingLimit() {}

  public static int ofHost() {
    return in(Path.of("/proc/sys/vm/max_map_count"));
  }

  /** The kernel's default if a sandbox hides the file. */
  static int in(Path file) {
    try {
      // By lines, because a sysctl answers only the first read.
      return (int) Math.min(MOST, Long.parseLong(String.join("", Files.readAllLines(file))));
    } catch (IOException | NumberFormatException e) {
      return KERNEL_DEFAULT;
    }
  }
}
