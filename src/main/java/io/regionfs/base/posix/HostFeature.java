package io.regionfs.base.posix;

import java.util.Locale;

/** Something that only some kernels offer, or only to privileged processes. */
public enum HostFeature {
  /** Closing a descriptor of some files needs no FLUSH request. */
  NO_FLUSH(5, 16),

  /** A cached entry can be expired without detaching what is mounted below it. */
  EXPIRE_ONLY(6, 5),

  /**
   * A cached negative entry can be dropped. Linux 6.19 leaves it cached. The correction is in 7.2,
   * and only in some updates of the releases between.
   */
  DROP_ABSENT_NAMES(7, 2),

  /** Files with direct I/O can have shared mappings. Otherwise mmap(2) of them gives ENODEV. */
  DIRECT_MMAP(6, 6),

  /** The kernel reads, writes and maps backing files itself. Needs CAP_SYS_ADMIN. */
  PASSTHROUGH(6, 9),

  /** The kernel can send unanswered requests again, so another process can take a mount over. */
  RESEND(6, 9),

  /** PROCMAP_QUERY finds a process's shared mappings. */
  MAPS_QUERY(6, 11),

  /** The limit of 256 pages for a request can be raised. */
  LARGE_REQUESTS(6, 13),

  /** Before the kernel drops a page, it waits for the WRITE requests that it has sent for it. */
  AWAITS_WRITEBACK(6, 16),

  /** The process may open inodes by their file handles. Needs CAP_DAC_READ_SEARCH. */
  FILE_HANDLES(0, 0),

  /**
   * The process may trace its user's programs, as /proc/PID/syscall and pidfd_getfd(2) require. A
   * single program may still refuse, for example if it is not dumpable.
   */
  TRACING(0, 0);

  private final int major;
  private final int minor;

  HostFeature(int major, int minor) {
    this.major = major;
    this.minor = minor;
  }

  /** Whether this release of mainline Linux has it. Distributions add features to older ones. */
  public boolean isIn(KernelRelease release) {
    return release.isAtLeast(major, minor)
        || (this == DROP_ABSENT_NAMES && !release.isAtLeast(6, 19));
  }

  /** All releases from this one on have it. */
  public KernelRelease since() {
    return new KernelRelease(major, minor);
  }

  /** Its name for users, such as expire-only. */
  public String text() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
