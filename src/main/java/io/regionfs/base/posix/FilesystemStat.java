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
    long at = RawMemory.allocate(BYTES);
    try {
      AtSyscalls.checked(LibC.INSTANCE.fstatfs(descriptor, at));
      long block = RawMemory.getLong(at + 72);
      return new FilesystemStat(
          RawMemory.getLong(at + 16) * block,
          RawMemory.getLong(at + 24) * block,
          RawMemory.getLong(at + 32) * block,
          RawMemory.getLong(at + 40),
          RawMemory.getLong(at + 48),
          (RawMemory.getLong(at + 80) & 1) != 0,
          RawMemory.getLong(at) == FUSE_SUPER_MAGIC);
    } finally {
      RawMemory.free(at);
    }
  }
}
