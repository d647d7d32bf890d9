package io.regionfs.base.posix;

/** What statfs(2) says. */
public record FilesystemStat(
    long bytes,
    long freeBytes,
    long availableBytes,
    long files,
    long freeFiles,
    boolean readOnly,
    boolean isFuse) {
  private static final int BYTES = 120;
  private static final long FUSE_SUPER_MAGIC = 0x65735546;

  /** Reads struct statfs. Source: asm-generic/statfs.h. */
  public static FilesystemStat of(int descriptor) throws SystemCallException {
    long at = Memory.allocate(BYTES);
    try {
      FilesAt.checked(LibC.INSTANCE.fstatfs(descriptor, at));
      long block = Memory.getLong(at + 72);
      return new FilesystemStat(
          Memory.getLong(at + 16) * block,
          Memory.getLong(at + 24) * block,
          Memory.getLong(at + 32) * block,
          Memory.getLong(at + 40),
          Memory.getLong(at + 48),
          (Memory.getLong(at + 80) & 1) != 0,
          Memory.getLong(at) == FUSE_SUPER_MAGIC);
    } finally {
      Memory.free(at);
    }
  }
}
