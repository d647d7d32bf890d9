package io.regionfs.net.verbs.device;

import io.regionfs.base.posix.Capabilities;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * How much memory a process may lock (RLIMIT_MEMLOCK). Registering memory with a device locks it.
 * Only the hard limit counts, because a process raises its soft limit when it opens a device. Slurm
 * gives a job the soft limit of the login host, which is often 8 MiB.
 *
 * @param bytes the hard limit; Long.MAX_VALUE: no limit
 * @param privileged whether the process has CAP_IPC_LOCK, so that the limit does not apply
 */
public record MemlockLimit(long bytes, boolean privileged) {
  /** What a node needs for its own buffers, before it lends any memory. */
  public static final long LEAST_BYTES = 32L << 20;

  public static MemlockLimit ofThisProcess() throws IOException {
    return of(Path.of("/"));
  }

  /**
   * @param root the directory to use as / (tests have their own)
   */
  public static MemlockLimit of(Path root) throws IOException {
    String[] limit = field(root.resolve("proc/self/limits"), "Max locked memory").split(" +", -1);
    String hard = limit.length > 1 ? limit[1] : "unlimited";
    long bytes = hard.matches("\\d{1,18}") ? Long.parseLong(hard) : Long.MAX_VALUE;
    return new MemlockLimit(bytes, Capabilities.of(root).has(Capabilities.IPC_LOCK));
  }

  private static String field(Path file, String name) throws IOException {
    try (Stream<String> lines = Files.lines(file)) {
      return lines
          .filter(line -> line.startsWith(name))
          .map(line -> line.substring(name.length()).strip())
          .findFirst()
          .orElse("");
    }
  }

  /** How much memory may be registered with a device; Long.MAX_VALUE: no limit. */
  public long lockableBytes() {
    return privileged ? Long.MAX_VALUE : bytes;
  }

  /** Whether the limit is too low to use a device. */
  public boolean isTiny() {
    return lockableBytes() < LEAST_BYTES;
  }

  /** The limit in the unit of {@code ulimit -l}. */
  public String text() {
    String limit = bytes == Long.MAX_VALUE ? "unlimited" : (bytes >> 10) + " KiB (ulimit -l)";
    return privileged && bytes != Long.MAX_VALUE ? limit + ", not counted: CAP_IPC_LOCK" : limit;
  }

  /** Says how to raise the limit. */
  public static String cure() {
    return "raise it: 'memlock' in /etc/security/limits.conf and log in again, LimitMEMLOCK=infinity"
        + " in a systemd unit such as slurmd's, --ulimit memlock=-1 for a container";
  }

  /** The share of each of so many devices. Memory counts once for each registration. */
  public MemlockLimit sharedBy(int devices) {
    return bytes == Long.MAX_VALUE ? this : new MemlockLimit(bytes / devices, privileged);
  }
}
