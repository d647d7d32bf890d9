package io.regionfs.base.posix.processes;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * What its pending signals will do to a thread that waits in a system call. Source: signal(7),
 * proc_pid_status(5).
 */
public enum ThreadFate {
  /** It ends as soon as the call returns, so nobody sees the result. */
  KILLED,

  /** It goes on, perhaps after a signal handler or a stop. */
  GOES_ON,

  /** It is in another PID namespace, or /proc hides it. */
  UNKNOWN;

  private static final long SIGKILL = bit(9);

  /** By default SIGCHLD, SIGCONT, SIGURG and SIGWINCH do nothing, and 19 to 22 stop a process. */
  private static final long HARMLESS_BY_DEFAULT =
      bit(17) | bit(18) | bit(19) | bit(20) | bit(21) | bit(22) | bit(23) | bit(28);

  private static long bit(int signal) {
    return 1L << (signal - 1);
  }

  /**
   * Reads the status and not the stat file, for which a reader may wait until an exec(2) has ended.
   *
   * @param thread as this process sees it; 0 for a thread that it does not see
   */
  public static ThreadFate of(int thread) {
    try {
      Path status = Path.of("/proc", Integer.toString(thread), "status");
      return parse(Files.readString(status, StandardCharsets.ISO_8859_1));
    } catch (IOException | NumberFormatException e) {
      return UNKNOWN;
    }
  }

  /**
   * The kernel turns a fatal signal into SIGKILL, but not if the signal dumps core, or if another
   * signal is pending already. So this looks at what each pending signal would do.
   */
  static ThreadFate parse(String status) {
    Map<String, String> fields = new HashMap<>();
    for (String line : status.split("\n", -1)) {
      int colon = line.indexOf(':');
      if (colon > 0) {
        fields.put(line.substring(0, colon), line.substring(colon + 1).strip());
      }
    }
    long pending = mask(fields, "SigPnd") | mask(fields, "ShdPnd");
    long averted = mask(fields, "SigBlk") | mask(fields, "SigIgn") | mask(fields, "SigCgt");
    boolean traced = !"0".equals(fields.get("TracerPid")); // a debugger may withhold a signal
    long fatal = traced ? SIGKILL : ~(averted | HARMLESS_BY_DEFAULT);
    return (pending & fatal) != 0 ? KILLED : GOES_ON;
  }

  private static long mask(Map<String, String> fields, String name) {
    return Long.parseUnsignedLong(fields.getOrDefault(name, ""), 16);
  }
}
