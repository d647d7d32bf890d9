package io.regionfs.base.posix;

/** Source: getrlimit(2). */
public final class ResourceLimits {
  public static final int MEMLOCK = 8;

  private ResourceLimits() {}

  /** The present limit of this process; Long.MAX_VALUE if it has none. */
  public static long soft(int resource) {
    long limits = RawMemory.allocate(2 * Long.BYTES);
    try {
      boolean known = LibC.INSTANCE.syscall(Syscalls.PRLIMIT64, 0, resource, 0, limits, 0, 0) == 0;
      long soft = known ? RawMemory.getLong(limits) : -1;
      return soft < 0 ? Long.MAX_VALUE : soft;
    } finally {
      RawMemory.free(limits);
    }
  }

  /** Raises a limit of this process to its hard limit, which needs no privilege. */
  public static void raise(int resource) {
    long limits = RawMemory.allocate(2 * Long.BYTES);
    try {
      if (LibC.INSTANCE.syscall(Syscalls.PRLIMIT64, 0, resource, 0, limits, 0, 0) == 0) {
        RawMemory.putLong(limits, RawMemory.getLong(limits + Long.BYTES));
        var _ = LibC.INSTANCE.syscall(Syscalls.PRLIMIT64, 0, resource, limits, 0, 0, 0);
      }
    } finally {
      RawMemory.free(limits);
    }
  }
}
