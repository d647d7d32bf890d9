package io.regionfs.fs.fuse;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A number in /sys or /proc that root may change. */
final class KernelSetting {
  private static final Logger LOG = LoggerFactory.getLogger(KernelSetting.class);
  private static final Path DEVICES = Path.of("/sys/class/bdi");

  private KernelSetting() {}

  /**
   * The file with a setting of how the kernel caches files of a mount.
   *
   * @param device of the mount, major:minor
   */
  static Path ofMount(String device, String name) {
    return DEVICES.resolve(device).resolve(name);
  }

  /**
   * Raises a setting to the value if it is lower. If the setting does not exist or may not be
   * changed, nothing happens. Then mounts work, but slower.
   *
   * @return whether the setting was raised
   */
  static boolean raise(Path setting, int value) {
    return change(setting, value, now -> now < value);
  }

  /** As {@link #raise}, if the setting is higher. */
  static void lower(Path setting, long value) {
    boolean _ = change(setting, value, now -> now > value);
  }

  private static boolean change(Path setting, long value, LongPredicate isNeeded) {
    if (!Files.isWritable(setting)) {
      LOG.debug("{} cannot be written", setting);
      return false;
    }
    try {
      long now = Long.parseLong(firstLine(setting));
      if (!isNeeded.test(now)) {
        return false;
      }
      Files.writeString(setting, value + "\n", StandardOpenOption.WRITE);
      LOG.debug("Changed {} from {} to {}", setting, now, value);
      return true;
    } catch (IOException | NumberFormatException e) {
      LOG.debug("{} is not changed to {}", setting, value, e);
      return false;
    }
  }

  static int read(Path setting) throws IOException {
    return Integer.parseInt(firstLine(setting));
  }

  /** A number in /proc/sys answers only the first read(2), which so has to ask for all digits. */
  private static String firstLine(Path setting) throws IOException {
    try (BufferedReader reader = Files.newBufferedReader(setting)) {
      return String.valueOf(reader.readLine()).strip();
    }
  }
}
