package io.regionfs.posix;

/** Source: getrlimit(2). */
final class ResourceLimits {
  private static final long SYS_PRLIMIT64 = Architecture.choose(302, 261);

  private ResourceLimits() {}

  /** The present limit of this process; Long.MAX_VALUE if it has none. */
  static long soft(int resource) {
    long limits = Memory.allocate(2 * Long.BYTES);
    try {
      boolean known = LibC.INSTANCE.syscall(SYS_PRLIMIT64, 0, resource, 0, limits, 0, 0) == 0;
      long soft = known ? Memory.getLong(limits) : -1;
      return soft < 0 ? Long.MAX_VALUE : soft;
    } finally {
      Memory.free(limits);
    }
  }
}
