package io.regionfs.base.posix;

import java.time.Instant;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * What tells an open file from others with the same inode number. The descriptor may have O_PATH.
 */
public final class FileMarks {
  private static final int STATFS_BYTES = 120;
  private static final int STATFS_ID = 56;
  private static final int STATX_BTIME = 0x800;
  private static final int BIRTH_TIME = 80;

  /** MAX_HANDLE_SZ. A handle follows its length and its type. */
  private static final int MOST_HANDLE_BYTES = 128;

  private static final int HANDLE = 2 * Integer.BYTES;

  private FileMarks() {}

  /**
   * Source: asm-generic/statfs.h.
   *
   * @param magic of its type, as in linux/magic.h
   * @param id made from its UUID, or for some types from the number of its device
   */
  public record Filesystem(long magic, long id) {}

  /** A network filesystem asks its server for this. */
  public static Filesystem filesystem(int file) throws SystemCallException {
    long answer = RawMemory.allocate(STATFS_BYTES);
    try {
      AtSyscalls.checked(LibC.INSTANCE.fstatfs(file, answer));
      return new Filesystem(RawMemory.getLong(answer), RawMemory.getLong(answer + STATFS_ID));
    } finally {
      RawMemory.free(answer);
    }
  }

  /**
   * What name_to_handle_at(2) says, in hex: mostly the inode's number and its generation, which
   * changes when the number is used again. Empty if the filesystem has no handles.
   */
  public static String handle(int file) {
    long handle = RawMemory.allocate(HANDLE + MOST_HANDLE_BYTES + 2 * Long.BYTES);
    try {
      long mountId = handle + HANDLE + MOST_HANDLE_BYTES;
      long emptyPath = mountId + Long.BYTES;
      RawMemory.putLong(emptyPath, 0);
      RawMemory.putInt(handle, MOST_HANDLE_BYTES);
      long result =
          LibC.INSTANCE.syscall(
              Syscalls.NAME_TO_HANDLE_AT, file, emptyPath, handle, mountId, LibC.AT_EMPTY_PATH, 0);
      return result < 0
          ? ""
          : HexFormat.of().formatHex(RawMemory.bytes(handle + HANDLE, RawMemory.getInt(handle)));
    } finally {
      RawMemory.free(handle);
    }
  }

  /** Null if the filesystem keeps none. Source: linux/stat.h. */
  public static @Nullable Instant birthTime(int file) throws SystemCallException {
    long answer = RawMemory.allocate(FileStat.BYTES + Long.BYTES);
    try {
      long emptyPath = answer + FileStat.BYTES;
      RawMemory.putLong(emptyPath, 0);
      AtSyscalls.checked(
          LibC.INSTANCE.syscall(
              Syscalls.STATX, file, emptyPath, LibC.AT_EMPTY_PATH, STATX_BTIME, answer, 0));
      return (RawMemory.getInt(answer) & STATX_BTIME) == 0
          ? null
          : FileStat.time(answer + BIRTH_TIME);
    } finally {
      RawMemory.free(answer);
    }
  }
}
