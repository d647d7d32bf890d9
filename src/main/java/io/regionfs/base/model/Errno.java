package io.regionfs.base.model;

import java.util.EnumSet;
import java.util.Set;

/** The error numbers of Linux that RegionFS meets. Source: errno(3), asm-generic/errno.h. */
public enum Errno {
  EPERM(1),
  ENOENT(2),
  ESRCH(3),
  EINTR(4),
  EIO(5),
  ENXIO(6),
  E2BIG(7),
  EBADF(9),
  EAGAIN(11),
  ENOMEM(12),
  EACCES(13),
  EFAULT(14),
  EBUSY(16),
  EEXIST(17),
  EXDEV(18),
  ENODEV(19),
  ENOTDIR(20),
  EISDIR(21),
  EINVAL(22),
  ENFILE(23),
  EMFILE(24),
  ENOTTY(25),
  EFBIG(27),
  ENOSPC(28),
  EROFS(30),
  EMLINK(31),
  ERANGE(34),
  EDEADLK(35),
  ENAMETOOLONG(36),
  ENOLCK(37),
  ENOSYS(38),
  ENOTEMPTY(39),
  ELOOP(40),
  ENODATA(61),
  EPROTO(71),
  EOVERFLOW(75),
  EREMCHG(78),
  EPROTONOSUPPORT(93),
  EOPNOTSUPP(95),
  ECONNABORTED(103),
  ECONNRESET(104),
  ENOTCONN(107),
  ETIMEDOUT(110),
  ECONNREFUSED(111),
  EINPROGRESS(115),
  ESTALE(116),
  EDQUOT(122);

  /**
   * These concern only the process that gets them, so no program or host gets them as an answer.
   */
  private static final Set<Errno> LOCAL =
      EnumSet.of(EFAULT, EMFILE, ECONNABORTED, ECONNREFUSED, EINPROGRESS);

  private final int code;

  Errno(int code) {
    this.code = code;
  }

  /** The number of this error in Linux, positive. */
  public int code() {
    return code;
  }

  /** The answer for this number; EIO for one that is not listed, or only of local concern. */
  public static Errno of(int code) {
    for (Errno errno : values()) {
      if (errno.code == code && !LOCAL.contains(errno)) {
        return errno;
      }
    }
    return EIO;
  }
}
