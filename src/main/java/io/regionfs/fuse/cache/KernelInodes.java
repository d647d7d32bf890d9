package io.regionfs.fuse.cache;

import io.regionfs.model.InodeId;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.posix.SharedMappings;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;

/**
 * Reaches inodes of this node's own mount from the side of programs, for what no FUSE message can
 * do. Callers hold no lock that the handlers of the resulting requests take. Thread-safe.
 *
 * <p>Source: fuse_encode_fh in fs/fuse/inode.c, open_by_handle_at(2), statx(2).
 */
public final class KernelInodes {
  private static final int O_PATH = 010000000;
  private static final int FILEID_INO64_GEN = 0x81;
  private static final int HANDLE_BYTES = 12;
  private static final int AT_STATX_FORCE_SYNC = 0x2000;
  private static final int STATX_BASIC_STATS = 0x7ff;

  /** Offsets in struct statx of linux/stat.h. */
  private static final int UID = 20;

  private static final int GID = 24;
  private static final int MODE = 28;
  private static final int INODE = 32;
  private static final int SIZE = 40;
  private static final int DEVICE = 136;
  private static final int STATX_BYTES = 256;
  private static final int PERMISSION_BITS = 07777;
  private static final Stat NOTHING = new Stat(0, 0, 0, 0, 0, 0);

  private final Path mountPoint;
  private final long device;

  /**
   * @param device the major number in the low half, the minor one in the high half
   */
  public record Stat(long device, long inode, long size, int mode, int uid, int gid) {
    boolean hasRightsOf(Stat other) {
      return mode == other.mode && uid == other.uid && gid == other.gid;
    }
  }

  KernelInodes(Path mountPoint) {
    this.mountPoint = mountPoint;
    this.device = deviceOf(mountPoint);
  }

  /** The device of a mount as in {@link Stat}, without a request; 0 if this fails. */
  public static long deviceOf(Path mountPoint) {
    return stat(0, mountPoint.toString(), LibC.AT_STATX_DONT_SYNC).device;
  }

  /**
   * Opens an inode that the kernel knows, with O_PATH. This goes through a descriptor of one of the
   * threads, or else by a file handle, which only root may do.
   *
   * @return a descriptor, which the caller closes; negative if there is no way to the inode
   */
  int open(InodeId inode, List<Integer> threads) {
    for (int thread : threads) {
      int found = openThrough(inode, thread);
      if (found >= 0) {
        return found;
      }
    }
    return openByHandle(inode);
  }

  private int openThrough(InodeId inode, int thread) {
    String directory = "/proc/" + thread + "/fd/";
    String[] descriptors = new File(directory).list();
    for (int i = 0; descriptors != null && i < descriptors.length; i++) {
      int file = LibC.INSTANCE.open(directory + descriptors[i], O_PATH | LibC.O_CLOEXEC, 0);
      if (file >= 0) {
        Stat found = known(file);
        if (found.device == device && found.inode == inode.value()) {
          return file;
        }
        LibC.INSTANCE.close(file);
      }
    }
    return -1;
  }

  private int openByHandle(InodeId inode) {
    int root = LibC.INSTANCE.open(mountPoint.toString(), LibC.O_DIRECTORY | LibC.O_CLOEXEC, 0);
    if (root < 0) {
      return root;
    }
    long handle = Memory.allocate(8 + HANDLE_BYTES);
    try {
      Memory.putInt(handle, HANDLE_BYTES);
      Memory.putInt(handle + 4, FILEID_INO64_GEN);
      Memory.putInt(handle + 8, (int) (inode.value() >>> 32));
      Memory.putInt(handle + 12, (int) inode.value());
      Memory.putInt(handle + 16, 0); // the generation, which is 0 for all our inodes
      return known(root).device == device
          ? LibC.INSTANCE.open_by_handle_at(root, handle, O_PATH | LibC.O_CLOEXEC)
          : -1;
    } finally {
      Memory.free(handle);
      LibC.INSTANCE.close(root);
    }
  }

  /** The attributes that the kernel has, without a request. All are 0 if this fails. */
  public static Stat known(int file) {
    return stat(file, "", LibC.AT_EMPTY_PATH | LibC.AT_STATX_DONT_SYNC);
  }

  /**
   * Makes the kernel send GETATTR until it has taken an answer, and returns that. Empty if this
   * fails.
   *
   * @param taken compares an answer with what the kernel has afterwards
   */
  static Optional<Stat> refresh(int file, int attempts, BiPredicate<Stat, Stat> taken) {
    for (int attempt = 0; attempt < attempts; attempt++) {
      Stat answer = stat(file, "", LibC.AT_EMPTY_PATH | AT_STATX_FORCE_SYNC);
      if (answer.equals(NOTHING)) {
        break;
      }
      if (taken.test(answer, known(file))) {
        return Optional.of(answer);
      }
    }
    return Optional.empty();
  }

  private static Stat stat(int directory, String path, int flags) {
    long answer = Memory.allocate(STATX_BYTES);
    try {
      return LibC.INSTANCE.statx(directory, path, flags, STATX_BASIC_STATS, answer) != 0
          ? NOTHING
          : new Stat(
              Memory.getLong(answer + DEVICE),
              Memory.getLong(answer + INODE),
              Memory.getLong(answer + SIZE),
              Memory.getInt(answer + MODE) & PERMISSION_BITS,
              Memory.getInt(answer + UID),
              Memory.getInt(answer + GID));
    } finally {
      Memory.free(answer);
    }
  }

  /** Whether the thread's process may have a shared mapping of the inode. */
  boolean mayBeMappedBy(int thread, InodeId inode) {
    return SharedMappings.mayInclude(thread, (int) device, (int) (device >>> 32), inode.value());
  }
}
