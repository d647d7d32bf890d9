package io.regionfs.posix;

/**
 * Looks through the shared mappings of another process.
 *
 * <p>Source: PROCMAP_QUERY in linux/fs.h, from Linux 6.11.
 */
public final class SharedMappings {
  private static final int ENOENT = 2;
  private static final long PROCMAP_QUERY = 0xC0686611L;
  private static final long SHARED = 0x08;
  private static final long COVERING_OR_NEXT = 0x10;
  private static final long FILE_BACKED = 0x20;

  /** Offsets in struct procmap_query. */
  private static final int FLAGS = 8;

  private static final int ADDRESS = 16;
  private static final int END = 32;
  private static final int INODE = 64;
  private static final int MAJOR = 72;
  private static final int MINOR = 76;
  private static final int BYTES = 104;

  private SharedMappings() {}

  /**
   * False if the process of this thread certainly has no shared mapping of the file. True also if
   * the thread has ended or may not be examined, and on older kernels.
   */
  public static boolean mayInclude(int thread, int major, int minor, long inode) {
    return !HostFeatures.ofThisProcess().has(HostFeature.MAPS_QUERY)
        || Inspections.BRIEF.of(thread, () -> search(thread, major, minor, inode), true);
  }

  private static boolean search(int thread, int major, int minor, long inode) {
    int maps = LibC.INSTANCE.open("/proc/" + thread + "/maps", LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    if (maps < 0) {
      return true;
    }
    long query = Memory.allocate(BYTES);
    try {
      Memory.fill(query, BYTES, (byte) 0);
      Memory.putLong(query, BYTES);
      Memory.putLong(query + FLAGS, SHARED | COVERING_OR_NEXT | FILE_BACKED);
      while (LibC.INSTANCE.ioctl(maps, PROCMAP_QUERY, query) == 0) {
        if (Memory.getLong(query + INODE) == inode
            && Memory.getInt(query + MAJOR) == major
            && Memory.getInt(query + MINOR) == minor) {
          return true;
        }
        Memory.putLong(query + ADDRESS, Memory.getLong(query + END));
      }
      return LibC.errno() != ENOENT;
    } finally {
      Memory.free(query);
      LibC.INSTANCE.close(maps);
    }
  }
}
