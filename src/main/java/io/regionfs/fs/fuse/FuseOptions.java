package io.regionfs.fs.fuse;

import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.transport.Transport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * How to mount.
 *
 * @param maxThreads the most requests served at once; operations that take longer than a second do
 *     not count
 * @param allowOther users other than the one who mounts may use the mount; an ordinary user may ask
 *     for this only if /etc/fuse.conf has user_allow_other
 * @param nonEmpty mount even over a directory with entries, which are then hidden
 * @param transport how requests get from the kernel to this node
 * @param passThrough the kernel may read, write and map memory of this host itself; needs root and
 *     Linux 6.9
 * @param pageCache the kernel caches other hosts' files under leases
 * @param squashRoot root of this host has only the rights of the user nobody
 * @param mountOptions further options of libfuse and mount(8), such as "ro" or "noatime"
 */
public record FuseOptions(
    int maxThreads,
    boolean allowOther,
    boolean nonEmpty,
    Transport transport,
    boolean passThrough,
    boolean pageCache,
    boolean squashRoot,
    List<String> mountOptions) {
  private static final Path FUSE_CONF = Path.of("/etc/fuse.conf");
  private static final int LEAST_MAX_THREADS = 64;
  private static final int ROOT = 0;

  public FuseOptions {
    if (maxThreads < 1) {
      throw new IllegalArgumentException("maxThreads must be positive: " + maxThreads);
    }
    mountOptions = List.copyOf(mountOptions);
  }

  /**
   * The default: threads that do not poll, an empty directory, and access for all users if root
   * mounts.
   */
  public static FuseOptions defaults() {
    return defaultsOf(LibC.INSTANCE.getuid());
  }

  static FuseOptions defaultsOf(int uid) {
    return new FuseOptions(
        Math.max(LEAST_MAX_THREADS, 2 * Runtime.getRuntime().availableProcessors()),
        uid == ROOT,
        false,
        Transport.THREADS,
        true,
        true,
        false,
        List.of());
  }

  /** Whether this process may mount for other users. */
  public static boolean mayAllowOther() {
    if (LibC.INSTANCE.getuid() == ROOT) {
      return true;
    }
    try {
      return Files.readAllLines(FUSE_CONF).stream()
          .anyMatch(line -> line.strip().equals("user_allow_other"));
    } catch (IOException e) {
      return false; // the file does not exist or may not be read: the default is no
    }
  }

  public FuseOptions withMaxThreads(int threads) {
    return new FuseOptions(
        threads, allowOther, nonEmpty, transport, passThrough, pageCache, squashRoot, mountOptions);
  }

  public FuseOptions withAllowOther(boolean allowed) {
    return new FuseOptions(
        maxThreads, allowed, nonEmpty, transport, passThrough, pageCache, squashRoot, mountOptions);
  }

  public FuseOptions withNonEmpty(boolean allowed) {
    return new FuseOptions(
        maxThreads,
        allowOther,
        allowed,
        transport,
        passThrough,
        pageCache,
        squashRoot,
        mountOptions);
  }

  public FuseOptions withTransport(Transport wanted) {
    return new FuseOptions(
        maxThreads, allowOther, nonEmpty, wanted, passThrough, pageCache, squashRoot, mountOptions);
  }

  public FuseOptions withPassThrough(boolean allowed) {
    return new FuseOptions(
        maxThreads, allowOther, nonEmpty, transport, allowed, pageCache, squashRoot, mountOptions);
  }

  public FuseOptions withPageCache(boolean used) {
    return new FuseOptions(
        maxThreads, allowOther, nonEmpty, transport, passThrough, used, squashRoot, mountOptions);
  }

  public FuseOptions withSquashRoot(boolean squash) {
    return new FuseOptions(
        maxThreads, allowOther, nonEmpty, transport, passThrough, pageCache, squash, mountOptions);
  }

  public FuseOptions withMountOptions(List<String> options) {
    return new FuseOptions(
        maxThreads, allowOther, nonEmpty, transport, passThrough, pageCache, squashRoot, options);
  }
}
