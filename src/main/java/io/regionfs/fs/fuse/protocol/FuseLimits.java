package io.regionfs.fs.fuse.protocol;

import io.regionfs.base.posix.KernelPage;

/** Sizes agreed with the kernel at INIT. */
public final class FuseLimits {
  /** The most bytes of one READ or WRITE. */
  public static final int MAX_TRANSFER_BYTES = 1 << 20;

  /** Most pieces of one writev(2): IOV_MAX. */
  private static final int MAX_PIECES = 1024;

  /**
   * The most pages in which the bytes of one request can lie: each piece may begin and end within a
   * page.
   */
  public static final int MAX_TRANSFER_PAGES =
      MAX_TRANSFER_BYTES / KernelPage.BYTES + 2 * MAX_PIECES;

  /** A whole WRITE request with its headers. */
  public static final int BUFFER_BYTES = MAX_TRANSFER_BYTES + KernelPage.BYTES;

  /**
   * The limit over io_uring, which is lower. The kernel wants a buffer that could hold all these
   * pages in full, for each request that can be in progress at a time. This is enough for one piece
   * of any alignment.
   */
  public static final int MAX_RING_PAGES = BUFFER_BYTES / KernelPage.BYTES;

  /**
   * The most asynchronous requests (read-ahead of mapped files, aio) that the kernel may have in
   * progress.
   */
  public static final int MAX_BACKGROUND =
      Math.max(64, 4 * Runtime.getRuntime().availableProcessors());

  /** From this number of asynchronous requests on, the kernel holds further ones back. */
  public static final int CONGESTION_THRESHOLD = MAX_BACKGROUND / 4 * 3;

  private FuseLimits() {}
}
