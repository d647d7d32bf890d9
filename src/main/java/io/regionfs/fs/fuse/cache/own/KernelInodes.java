package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.processes.SharedMappings;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * Reaches inodes of this node's own mount from the side of programs, for what no FUSE message can
 * do. Callers hold no lock that the handlers of the resulting requests take. Thread-safe.
 *
 * <p>Source: fuse_encode_fh in fs/fuse/inode.c, open_by_handle_at(2).
 */
public final class KernelInodes {
  static final int O_PATH = 010000000;
  private static final int FILEID_INO64_GEN = 0x81;
  private static final int HANDLE_BYTES = 12;

  final Path mountPoint;

  /** Takes all descriptors that this class returns. */
  public final SelfMountDescriptors descriptors;

  private final long device;
  private final HiddenDirectory hidden;

  public KernelInodes(Path mountPoint, HiddenDirectory hidden, SelfMountDescriptors descriptors) {
    this.hidden = hidden;
    this.mountPoint = mountPoint;
    this.descriptors = descriptors;
    this.device = descriptors.known(mountPoint.toString()).device();
  }

  /** Has the kernel learn the way of {@link #openFile}, for which it needs the root's lock once. */
  public void prepare() {
    int directory = hidden.open(mountPoint);
    if (directory >= 0) {
      descriptors.close(directory);
    }
  }

  /**
   * Opens a regular file that the kernel knows, with O_PATH. The kernel drops its attributes. If it
   * has evicted the {@link HiddenDirectory}, this waits for the root's lock.
   *
   * @return a descriptor, which the caller closes; negative if the mount point leads elsewhere
   */
  public int openFile(InodeId inode) {
    return hidden.open(mountPoint, inode);
  }

  /** As {@link #openFile}, for an inode of any type. Needs CAP_DAC_READ_SEARCH. */
  public int openByHandle(InodeId inode) {
    int root = descriptors.open(mountPoint.toString(), LibC.O_DIRECTORY);
    if (root < 0) {
      return root;
    }
    long handle = RawMemory.allocate(8 + HANDLE_BYTES);
    try {
      RawMemory.putInt(handle, HANDLE_BYTES);
      RawMemory.putInt(handle + 4, FILEID_INO64_GEN);
      RawMemory.putInt(handle + 8, (int) (inode.value() >>> 32));
      RawMemory.putInt(handle + 12, (int) inode.value());
      RawMemory.putInt(handle + 16, 0); // the generation, which is 0 for all our inodes
      return descriptors.known(root).device() == device
          ? (int)
              descriptors.call(Syscalls.OPEN_BY_HANDLE_AT, root, handle, O_PATH | LibC.O_CLOEXEC, 0)
          : -1;
    } finally {
      RawMemory.free(handle);
      descriptors.close(root);
    }
  }

  /** Opens the root with O_PATH; negative if the mount point leads elsewhere. */
  int openRoot() {
    return closeIfForeign(descriptors.open(mountPoint.toString(), O_PATH));
  }

  /** Returns the descriptor if it is of this mount, and otherwise a negative number. */
  int closeIfForeign(int file) {
    if (file >= 0 && descriptors.known(file).device() != device) {
      descriptors.close(file);
      return -1;
    }
    return file;
  }

  /** Whether the thread's process may have a shared mapping of the file with this st_ino. */
  public boolean mayBeMappedBy(int thread, long number) {
    return SharedMappings.mayInclude(thread, (int) device, (int) (device >>> 32), number);
  }

  /** See {@link SharedMappings#count}. */
  public OptionalLong countMappingsBy(int thread, long number) {
    return SharedMappings.count(thread, (int) device, (int) (device >>> 32), number);
  }
}
