package io.regionfs.fuse.cache;

import io.regionfs.model.InodeId;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.posix.SharedMappings;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.BiPredicate;

/**
 * Reaches inodes of this node's own mount from the side of programs, for what no FUSE message can
 * do. Callers hold no lock that the handlers of the resulting requests take. Thread-safe.
 *
 * <p>Source: fuse_encode_fh in fs/fuse/inode.c, open_by_handle_at(2), statx(2).
 */
public final class KernelInodes {
  static final int O_PATH = 010000000;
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

  final Path mountPoint;
  private final long device;
  private final HiddenDirectory hidden;

  /**
   * @param device the major number in the low half, the minor one in the high half
   */
  public record Stat(long device, long inode, long size, int mode, int uid, int gid) {
    boolean hasRightsOf(Stat other) {
      return mode == other.mode && uid == other.uid && gid == other.gid;
    }
  }

  KernelInodes(Path mountPoint, HiddenDirectory hidden) {
    this.hidden = hidden;
    this.mountPoint = mountPoint;
    this.device = deviceOf(mountPoint);
  }

  /** The device of a mount as in {@link Stat}, without a request; 0 if this fails. */
  public static long deviceOf(Path mountPoint) {
    return stat(0, mountPoint.toString(), LibC.AT_STATX_DONT_SYNC).device;
  }

  /** Has the kernel learn the way of {@link #openFile}, for which it needs the root's lock once. */
  void prepare() {
    int directory = hidden.open(mountPoint);
    if (directory >= 0) {
      LibC.INSTANCE.close(directory);
    }
  }

  /**
   * Opens a regular file that the kernel knows, with O_PATH. The kernel drops its attributes. If it
   * has evicted the {@link HiddenDirectory}, this waits for the root's lock.
   *
   * @return a descriptor, which the caller closes; negative if the mount point leads elsewhere
   */
  int openFile(InodeId inode) {
    return hidden.open(mountPoint, inode);
  }

  /** As {@link #openFile}, for an inode of any type. Needs CAP_DAC_READ_SEARCH. */
  int openByHandle(InodeId inode) {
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

  /** Opens the root with O_PATH; negative if the mount point leads elsewhere. */
  int openRoot() {
    return closeIfForeign(LibC.INSTANCE.open(mountPoint.toString(), O_PATH | LibC.O_CLOEXEC, 0));
  }

  /** Returns the descriptor if it is of this mount, and otherwise a negative number. */
  int closeIfForeign(int file) {
    if (file >= 0 && known(file).device != device) {
      LibC.INSTANCE.close(file);
      return -1;
    }
    return file;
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
