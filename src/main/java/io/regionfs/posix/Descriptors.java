package io.regionfs.posix;

/** The file descriptors of this process. Source: getrlimit(2), RLIMIT_NOFILE. */
public final class Descriptors {
  private static final long SYS_PRLIMIT64 = Architecture.choose(302, 261);
  private static final int RLIMIT_NOFILE = 7;

  private Descriptors() {}

  /** All descriptors are below this number. Another process may change it at any time. */
  public static long limit() {
    long limits = Memory.allocate(2 * Long.BYTES);
    try {
      boolean known = LibC.INSTANCE.syscall(SYS_PRLIMIT64, 0, RLIMIT_NOFILE, 0, limits, 0, 0) == 0;
      long soft = known ? Memory.getLong(limits) : -1;
      return soft < 0 ? Integer.MAX_VALUE : soft;
    } finally {
      Memory.free(limits);
    }
  }

  /**
   * The descriptor that the next open gets. All lower ones are in use. {@link Integer#MAX_VALUE} if
   * none is left.
   */
  public static int lowestFree() {
    int probe = LibC.INSTANCE.eventfd(0, LibC.O_CLOEXEC);
    if (probe < 0) {
      return Integer.MAX_VALUE;
    }
    LibC.INSTANCE.close(probe);
    return probe;
  }
}
