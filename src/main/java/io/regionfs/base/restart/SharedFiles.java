package io.regionfs.base.restart;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.file.Path;

/** Opens and maps the files of this package. */
final class SharedFiles {
  static final long FAILED = -1;

  private static final int READ_WRITE = LibC.PROT_READ | LibC.PROT_WRITE;

  private SharedFiles() {}

  static int open(Path path, int flags) throws IOException {
    int file = LibC.INSTANCE.open(path.toString(), LibC.O_RDWR | LibC.O_CLOEXEC | flags, 0600);
    if (file < 0) {
      throw new IOException("cannot open " + path + ": errno " + LibC.errno());
    }
    return file;
  }

  /**
   * Gives a range of a file memory, so that no store into it can fail, and maps it.
   *
   * @param address that the mapping replaces; 0: any free one
   * @return the address, or {@link #FAILED}
   */
  static long map(int file, long offset, long bytes, long address) {
    return tryAllocate(file, offset, bytes) ? mapSparse(file, offset, bytes, address) : FAILED;
  }

  static boolean tryAllocate(int file, long offset, long bytes) {
    while (LibC.INSTANCE.fallocate(file, 0, offset, bytes) != 0) {
      if (LibC.errno() != Errno.EINTR.code()) {
        return false;
      }
    }
    return true;
  }

  /** As {@link #map}, but a page must not be touched before {@link #tryAllocate}. */
  static long mapSparse(int file, long offset, long bytes, long address) {
    return LibC.INSTANCE.mmap(
        address, bytes, READ_WRITE, LibC.MAP_SHARED | fixed(address), file, offset);
  }

  /** As {@link #map}, with zeros that belong to no file. */
  static long anonymous(long address, long bytes) {
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE | fixed(address);
    return LibC.INSTANCE.mmap(address, bytes, READ_WRITE, flags, -1, 0);
  }

  private static int fixed(long address) {
    return address == 0 ? 0 : LibC.MAP_FIXED;
  }
}
