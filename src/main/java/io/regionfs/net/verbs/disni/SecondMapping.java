package io.regionfs.net.verbs.disni;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.net.verbs.Fabric;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A second mapping of memory, at an address that this process has not used before. It is for
 * devices that accept only addresses of the process. Only shared mappings can be mapped a second
 * time.
 *
 * @param address of the first byte of the requested memory
 * @param start of the mapping, which consists of whole pages
 */
record SecondMapping(long address, long start, long mappedBytes) implements AutoCloseable {
  private static final LibC C = LibC.INSTANCE;
  private static final int ATTEMPTS = 64;
  private static final int MAP_FIXED_NOREPLACE = 0x100000;
  private static final int MREMAP_MAYMOVE_FIXED = 1 | 2;

  /**
   * An address range in which the kernel places no mappings by itself. When it is used up,
   * addresses repeat.
   */
  private static final DeviceAddresses ADDRESSES = addresses();

  private static DeviceAddresses addresses() {
    long end = 80L << 40;
    if (reserve(end - KernelPage.BYTES, KernelPage.BYTES)) {
      C.munmap(end - KernelPage.BYTES, KernelPage.BYTES);
      return new DeviceAddresses(16L << 40, end);
    }
    // Processes of User Mode Linux have an address space of 512 GiB.
    return new DeviceAddresses(64L << 30, 384L << 30);
  }

  /** Returns null if the memory is a private mapping, or no address range is free. */
  static @Nullable SecondMapping of(long address, long length) {
    long offset = address & (KernelPage.BYTES - 1);
    long bytes = (offset + length + KernelPage.BYTES - 1) & -KernelPage.BYTES;
    for (int i = 0; i < ATTEMPTS; i++) {
      long start = ADDRESSES.take(address - offset, bytes);
      if (reserve(start, bytes)) {
        // With an old size of 0, mremap(2) keeps the old mapping.
        long mapped =
            C.syscall(Syscalls.MREMAP, address - offset, 0, bytes, MREMAP_MAYMOVE_FIXED, start, 0);
        if (mapped == start) {
          return new SecondMapping(start + offset, start, bytes);
        }
        C.munmap(start, bytes);
        return null;
      }
    }
    return null;
  }

  /**
   * Maps ranges one after the other. Each counts against vm.max_map_count until {@link #vacate}.
   */
  static SecondMapping gathering(List<Fabric.PageRange> ranges) throws IOException {
    long bytes = ranges.stream().mapToLong(Fabric.PageRange::length).sum();
    SecondMapping mapping = of(ranges.get(0).address(), bytes);
    if (mapping == null) {
      throw new IOException("no address range is free for a second mapping");
    }
    long at = mapping.start;
    for (Fabric.PageRange range : ranges) {
      if (C.syscall(
              Syscalls.MREMAP, range.address(), 0, range.length(), MREMAP_MAYMOVE_FIXED, at, 0)
          != at) {
        int errno = LibC.errno();
        mapping.close();
        throw new IOException("mremap failed with errno " + errno + ": raise vm.max_map_count");
      }
      at += range.length();
    }
    return mapping;
  }

  /** Keeps only the addresses. A device that has pinned the pages needs no mapping of them. */
  void vacate() {
    var _ =
        C.mmap(
            start,
            mappedBytes,
            0,
            LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE | LibC.MAP_FIXED,
            -1,
            0);
  }

  /** Reserves an address range. Returns false if it is in use. */
  private static boolean reserve(long start, long bytes) {
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE | MAP_FIXED_NOREPLACE;
    long reserved = C.mmap(start, bytes, 0, flags, -1, 0);
    if (reserved != -1 && reserved != start) { // before Linux 4.17 the address is only a hint
      C.munmap(reserved, bytes);
    }
    return reserved == start;
  }

  @Override
  public void close() {
    C.munmap(start, mappedBytes);
  }
}
