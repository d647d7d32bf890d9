package io.regionfs.base.posix.mounts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A tmpfs of a given size that this process mounts. It stays until it is unmounted, even if this
 * process ends or crashes. Its size limits what all writers together can store in it, including the
 * kernel. Source: tmpfs(5).
 */
public final class OwnTmpfs {
  private static final Logger LOG = LoggerFactory.getLogger(OwnTmpfs.class);

  private OwnTmpfs() {}

  /** Whether a tmpfs is mounted exactly there. */
  public static boolean isAt(Path directory) throws IOException {
    return Files.isDirectory(directory)
        && MountTable.now()
            .at(directory.toRealPath())
            .filter(mount -> mount.type().equals("tmpfs"))
            .isPresent();
  }

  /**
   * Mounts a tmpfs, and makes the directory for it. If there is one already, changes its size,
   * unless more is in use.
   *
   * @param bytes rounded up to whole huge pages
   * @param hugePages the policy for huge pages, "never" for none. A kernel that does not know the
   *     policy makes none.
   * @return false if this process may not mount
   * @throws IOException if it fails otherwise
   */
  public static boolean mount(Path directory, long bytes, String hugePages) throws IOException {
    long size = (bytes + HugePages.BYTES - 1) / HugePages.BYTES * HugePages.BYTES;
    // The size 0 would mean no limit.
    String options = "mode=0700,nr_inodes=0,size=" + Math.max(size, HugePages.BYTES);
    long flags = LibC.MS_NOSUID | LibC.MS_NODEV;
    boolean there = isAt(directory);
    String huge = there || hugePages.equals("never") ? "" : ",huge=" + hugePages;
    if (there) {
      flags |= LibC.MS_REMOUNT;
    } else {
      Files.createDirectories(directory);
    }
    int errno = attach(directory, flags, options + huge);
    if (errno == Errno.EINVAL.code() && !huge.isEmpty()) {
      errno = attach(directory, flags, options);
    }
    if (errno == 0) {
      return true;
    }
    if (there) {
      LOG.warn("{} keeps its size: errno {}, more may be in use", directory, errno);
      return true;
    }
    Files.deleteIfExists(directory);
    if (errno == Errno.EPERM.code()) {
      return false;
    }
    throw new IOException("cannot mount a tmpfs at " + directory + ": errno " + errno);
  }

  private static int attach(Path directory, long flags, String options) {
    String target = directory.toString();
    return LibC.INSTANCE.mount("regionfs", target, "tmpfs", flags, options) == 0 ? 0 : LibC.errno();
  }

  /** Unmounts it with all that is in it, and removes the directory. */
  public static void discard(Path directory) throws IOException {
    if (isAt(directory) && LibC.INSTANCE.umount2(directory.toString(), LibC.MNT_DETACH) != 0) {
      throw new IOException("cannot unmount " + directory + ": errno " + LibC.errno());
    }
    Files.deleteIfExists(directory);
  }
}
