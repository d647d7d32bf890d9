package io.regionfs.base.posix;

import static io.regionfs.base.posix.Architecture.choose;

/** The numbers of system calls on this processor. Source: asm/unistd.h of Linux. */
public final class Syscalls {
  /** ARM64 lacks the calls that later ones have replaced. */
  public static final int NONE = Integer.MIN_VALUE;

  public static final long BIND = choose(49, 200);
  public static final long CHDIR = choose(80, 49);
  public static final long CLOSE = choose(3, 57);
  public static final long CLOSE_RANGE = 436;
  public static final long COPY_FILE_RANGE = choose(326, 285);
  public static final long CREAT = choose(85, NONE);
  public static final long DUP3 = choose(292, 24);
  public static final long EXECVE = choose(59, 221);
  public static final long EXIT_GROUP = choose(231, 94);
  public static final long FACCESSAT2 = 439;
  public static final long FCNTL = choose(72, 25);
  public static final long FDATASYNC = choose(75, 83);
  public static final long FSCONFIG = 431;
  public static final long FSMOUNT = 432;
  public static final long FSOPEN = 430;
  public static final long GETDENTS64 = choose(217, 61);
  public static final long GETTID = choose(186, 178);
  public static final long IO_SUBMIT = choose(209, 2);
  public static final long IO_URING_ENTER = 426;
  public static final long IO_URING_SETUP = 425;
  public static final long LINK = choose(86, NONE);
  public static final long LINKAT = choose(265, 37);
  public static final long LREMOVEXATTR = choose(198, 15);
  public static final long LSETXATTR = choose(189, 6);
  public static final long MEMFD_CREATE = choose(319, 279);
  public static final long MINCORE = choose(27, 232);
  public static final long MKDIR = choose(83, NONE);
  public static final long MKDIRAT = choose(258, 34);
  public static final long MKNOD = choose(133, NONE);
  public static final long MKNODAT = choose(259, 33);
  public static final long MMAP = choose(9, 222);
  public static final long MOUNT_SETATTR = 442;
  public static final long MOVE_MOUNT = 429;
  public static final long MREMAP = choose(25, 216);
  public static final long NAME_TO_HANDLE_AT = choose(303, 264);
  public static final long OPEN = choose(2, NONE);
  public static final long OPENAT = choose(257, 56);
  public static final long OPENAT2 = 437;
  public static final long OPEN_BY_HANDLE_AT = choose(304, 265);
  public static final long OPEN_TREE = 428;
  public static final long PIDFD_GETFD = 438;
  public static final long PIDFD_OPEN = 434;
  public static final long PRCTL = choose(157, 167);
  public static final long PREAD64 = choose(17, 67);
  public static final long PRLIMIT64 = choose(302, 261);
  public static final long PWRITE64 = choose(18, 68);
  public static final long PWRITEV = choose(296, 70);
  public static final long PWRITEV2 = choose(328, 287);
  public static final long QUOTACTL_FD = 443;
  public static final long READAHEAD = choose(187, 213);
  public static final long REMOVEXATTR = choose(197, 14);
  public static final long RENAME = choose(82, NONE);
  public static final long RENAMEAT = choose(264, 38);
  public static final long RENAMEAT2 = choose(316, 276);
  public static final long RMDIR = choose(84, NONE);
  public static final long SENDFILE = choose(40, 71);
  public static final long SETGROUPS = choose(116, 159);
  public static final long SETRESGID = choose(119, 149);
  public static final long SETRESUID = choose(117, 147);
  public static final long SETXATTR = choose(188, 5);
  public static final long SPLICE = choose(275, 76);
  public static final long STATX = choose(332, 291);
  public static final long SYMLINK = choose(88, NONE);
  public static final long SYMLINKAT = choose(266, 36);
  public static final long SYNC_FILE_RANGE = choose(277, 84);
  public static final long UNLINK = choose(87, NONE);
  public static final long UNLINKAT = choose(263, 35);
  public static final long UTIMENSAT = choose(280, 88);
  public static final long WAIT4 = choose(61, 260);
  public static final long WRITE = choose(1, 64);
  public static final long WRITEV = choose(20, 66);

  private Syscalls() {}
}
