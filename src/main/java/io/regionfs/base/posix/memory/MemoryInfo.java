package io.regionfs.base.posix.memory;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/** Reads /proc/meminfo. Source: proc_meminfo(5). */
public final class MemoryInfo {
  private static final String UNIT = "kB";

  private MemoryInfo() {}

  /**
   * The sizes in bytes, by names such as MemTotal.
   *
   * @param root the directory to use as /
   */
  public static Map<String, Long> read(Path root) throws IOException {
    Map<String, Long> sizes = new HashMap<>();
    for (String line : Files.readAllLines(root.resolve("proc/meminfo"))) {
      if (line.endsWith(UNIT)) {
        int colon = line.indexOf(':');
        String number = line.substring(colon + 1, line.length() - UNIT.length());
        sizes.put(line.substring(0, colon), Long.parseLong(number.strip()) << 10);
      }
    }
    return sizes;
  }
}
