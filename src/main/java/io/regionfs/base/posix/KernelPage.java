package io.regionfs.base.posix;

/**
 * The page of this host's kernel: the unit of mappings, of the page cache and of a tmpfs. All
 * mounts of a cluster have the same. Stored formats and messages count in {@link
 * io.regionfs.base.model.Block}s.
 */
public final class KernelPage {
  /** 4, 16 or 64 KiB. Models, which mount nothing, set the property to imitate a larger page. */
  public static final int BYTES =
      Integer.getInteger("regionfs.model.pageBytes", RawMemory.pageBytes());

  /** A multiple of every host's page. */
  public static final int MOST_BYTES = 64 << 10;

  private KernelPage() {}
}
