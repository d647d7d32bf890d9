package io.regionfs.base.posix;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The settings by which the kernel aborts a FUSE connection when one of its requests is overdue
 * (Linux 6.15). A connection keeps the timeout that it got at INIT. All values are seconds, and 0
 * means none. Source: fuse_init_server_timeout in fs/fuse.
 *
 * @param max for all connections
 * @param byDefault for those that ask for no timeout of their own
 */
public record FuseTimeout(int max, int byDefault) {
  public static final String MAX = "fs.fuse.max_request_timeout";
  public static final String DEFAULT = "fs.fuse.default_request_timeout";

  /** A system property for tests: the directory that mounts use as / to find the settings. */
  public static final String ROOT = "regionfs.fuse.root";

  private static final int SHORTEST = 15;
  private static final int LONGEST = 0xFFFF;

  public static FuseTimeout ofThisHost() {
    return of(Path.of(System.getProperty(ROOT, "/")));
  }

  /**
   * @param root the directory to use as /
   */
  public static FuseTimeout of(Path root) {
    return new FuseTimeout(read(root, MAX), read(root, DEFAULT));
  }

  /** Files.readString would get only the first digit of a file in /proc/sys. */
  private static int read(Path root, String setting) {
    Path file = root.resolve("proc/sys").resolve(setting.replace('.', '/'));
    try (BufferedReader reader = Files.newBufferedReader(file)) {
      return Integer.parseInt(String.valueOf(reader.readLine()).strip());
    } catch (IOException | NumberFormatException e) {
      return 0; // an older kernel
    }
  }

  /** The longest timeout that a connection can get by asking for it. */
  public int longest() {
    if (max != 0) {
      return Math.clamp(max, SHORTEST, LONGEST);
    }
    return byDefault != 0 ? LONGEST : 0;
  }

  /** The timeout of a connection that has asked for none. */
  public int unasked() {
    return byDefault != 0 ? Math.clamp(byDefault, SHORTEST, longest()) : longest();
  }
}
