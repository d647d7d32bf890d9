package io.regionfs.base.posix.processes;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * What Java cannot do to its own process: end or replace it without the JVM's shutdown, change its
 * directory, and adopt orphans. Source: exit_group(2), execve(2), prctl(2), wait4(2).
 */
public final class ThisProcess {
  private static final long PR_SET_CHILD_SUBREAPER = 36;
  private static final long WNOHANG = 1;
  private static final long NANOS_PER_TICK = 10_000_000;

  private ThisProcess() {}

  /** Unlike {@link Runtime#halt}, this does not wait for threads that are in system calls. */
  public static void exitAtOnce(int code) {
    LibC.INSTANCE.syscall(Syscalls.EXIT_GROUP, code, 0, 0, 0, 0, 0);
  }

  /**
   * Changes to the root directory if this process was started in that mount, which it would keep
   * busy. Relative paths then need {@link Path#toAbsolutePath}.
   */
  public static void leave(Path mountPoint) {
    if (Path.of("").toAbsolutePath().startsWith(mountPoint)) {
      long root = RawMemory.allocateText("/");
      LibC.INSTANCE.syscall(Syscalls.CHDIR, root, 0, 0, 0, 0, 0);
      RawMemory.free(root);
    }
  }

  /** Whether descendants whose parents end become children of this process, instead of init. */
  public static void adoptOrphans(boolean adopts) {
    LibC.INSTANCE.syscall(Syscalls.PRCTL, PR_SET_CHILD_SUBREAPER, adopts ? 1 : 0, 0, 0, 0, 0);
  }

  /**
   * Frees an adopted child if it is a zombie. Java does that only for those that it has started.
   */
  public static void collectIfEnded(long child) {
    LibC.INSTANCE.syscall(Syscalls.WAIT4, child, 0, WNOHANG, 0, 0, 0);
  }

  /** The program keeps only stdin, stdout and stderr. Returns only if it cannot be started. */
  public static void replaceBy(
      String program, List<String> arguments, Map<String, String> environment) {
    List<String> variables =
        environment.entrySet().stream().map(one -> one.getKey() + "=" + one.getValue()).toList();
    Descriptors.closeOthersOnExec();
    LibC.INSTANCE.syscall(
        Syscalls.EXECVE,
        RawMemory.allocateText(program),
        strings(arguments),
        strings(variables),
        0,
        0,
        0);
  }

  private static long strings(List<String> texts) {
    long array = RawMemory.allocate((texts.size() + 1L) * Long.BYTES);
    for (int i = 0; i <= texts.size(); i++) {
      RawMemory.putLong(
          array + (long) i * Long.BYTES,
          i < texts.size() ? RawMemory.allocateText(texts.get(i)) : 0);
    }
    return array;
  }

  /** For how long this process has run at least, with the launcher that it was before. */
  public static Duration age() throws IOException {
    double uptime = Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ", 2)[0]);
    long start = Processes.startOf(ProcessHandle.current().pid());
    long nanos = (long) (uptime * 1e9) - (start + 1) * NANOS_PER_TICK;
    return Duration.ofNanos(start == 0 ? 0 : Math.max(0, nanos));
  }
}
