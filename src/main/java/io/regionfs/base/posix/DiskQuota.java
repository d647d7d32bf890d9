package io.regionfs.base.posix;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A quota of a local filesystem, which statfs(2) does not show. A limit is the soft one if there is
 * one, and 0 if there is none. Source: quotactl_fd(2) of Linux 5.14, struct if_dqblk.
 */
public record DiskQuota(long mostBytes, long usedBytes, long mostInodes, long usedInodes) {
  private static final int BYTES = 72;
  private static final int BLOCK_BYTES = 1024;
  private static final long GET_OF_USER = 0x800007L << 8; // QCMD(Q_GETQUOTA, USRQUOTA)
  private static final long GET_OF_GROUP = GET_OF_USER + 1;

  /** Those that limit new files in a directory, as far as its filesystem tells this process. */
  public static List<DiskQuota> of(int directory) throws SystemCallException {
    FileStat owner = AtSyscalls.stat(directory, "");
    return Stream.of(
            ask(directory, GET_OF_USER, owner.uid()), ask(directory, GET_OF_GROUP, owner.gid()))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<DiskQuota> ask(int directory, long command, int id) {
    long answer = RawMemory.allocate(BYTES);
    try {
      return LibC.INSTANCE.syscall(Syscalls.QUOTACTL_FD, directory, command, id, answer, 0, 0) == 0
          ? Optional.of(at(answer))
          : Optional.empty();
    } finally {
      RawMemory.free(answer);
    }
  }

  static DiskQuota at(long address) {
    return new DiskQuota(
        limitAt(address) * BLOCK_BYTES,
        RawMemory.getLong(address + 16),
        limitAt(address + 24),
        RawMemory.getLong(address + 40));
  }

  /** The soft limit follows the hard one. */
  private static long limitAt(long address) {
    long soft = RawMemory.getLong(address + Long.BYTES);
    return soft != 0 ? soft : RawMemory.getLong(address);
  }
}
