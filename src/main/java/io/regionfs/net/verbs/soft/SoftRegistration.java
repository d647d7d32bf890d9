package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.SVCDeregMr;
import com.ibm.disni.verbs.SVCRegMr;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Registers memory. All of it must be mapped, and the access flags must be valid. */
final class SoftRegistration extends SVCRegMr {
  private static final int PAGES_AT_A_TIME = 4096;
  private static final int KNOWN_ACCESS =
      IbvMr.IBV_ACCESS_LOCAL_WRITE
          | IbvMr.IBV_ACCESS_REMOTE_WRITE
          | IbvMr.IBV_ACCESS_REMOTE_READ
          | IbvMr.IBV_ACCESS_REMOTE_ATOMIC
          | SoftDevice.FILE_PAGES
          | SoftDevice.NO_SHARED_WORDS;
  private static final int REMOTE_CHANGES =
      IbvMr.IBV_ACCESS_REMOTE_WRITE | IbvMr.IBV_ACCESS_REMOTE_ATOMIC;

  private final SoftProtectionDomain domain;
  private final long address;
  private final long deviceAddress;
  private final int length;
  private final int access;
  private final @Nullable Object pin;
  private @Nullable SoftMemoryRegion region;

  SoftRegistration(
      SoftProtectionDomain domain,
      long address,
      long deviceAddress,
      int length,
      int access,
      @Nullable Object pin) {
    this.domain = domain;
    this.address = address;
    this.deviceAddress = deviceAddress;
    this.length = length;
    this.access = access;
    this.pin = pin;
  }

  @Override
  public @Nullable IbvMr getMr() {
    return region;
  }

  @Override
  public SVCRegMr execute() throws IOException {
    if (!domain.isOpen()) {
      throw new IOException("protection domain is deallocated");
    }
    if (length <= 0 || address <= 0 || address + length < 0) {
      throw new IOException("cannot register " + length + " bytes at " + address);
    }
    if (((address ^ deviceAddress) & (KernelPage.BYTES - 1)) != 0 || deviceAddress + length < 0) {
      throw new IOException("the device cannot know this memory at " + deviceAddress);
    }
    if ((access & ~KNOWN_ACCESS) != 0) {
      throw new IOException("access flags not supported: " + access);
    }
    if ((access & REMOTE_CHANGES) != 0 && (access & IbvMr.IBV_ACCESS_LOCAL_WRITE) == 0) {
      throw new IOException("remote write and atomics need local write");
    }
    requireMapped();
    MemoryTable table = domain.device().memory();
    synchronized (table) {
      SoftMemoryRegion made =
          new SoftMemoryRegion(
              domain, address, deviceAddress, length, access, table.freeKey(), pin);
      table.add(made);
      region = made;
    }
    return this;
  }

  private void requireMapped() throws IOException {
    long first = address & -KernelPage.BYTES;
    long end = address + length;
    long residence = RawMemory.allocate(PAGES_AT_A_TIME);
    try {
      for (long at = first; at < end; at += (long) PAGES_AT_A_TIME * KernelPage.BYTES) {
        long bytes = Math.min(end - at, (long) PAGES_AT_A_TIME * KernelPage.BYTES);
        if (LibC.INSTANCE.syscall(Syscalls.MINCORE, at, bytes, residence, 0, 0, 0) != 0) {
          throw new IOException("memory is not mapped: " + length + " bytes at " + address);
        }
      }
    } finally {
      RawMemory.free(residence);
    }
  }

  @Override
  public boolean isValid() {
    return domain.isOpen();
  }

  @Override
  public SVCRegMr free() {
    return this;
  }

  /** Deregisters memory. When it returns, the device no longer accesses the memory. */
  static final class Withdrawal extends SVCDeregMr {
    private final SoftMemoryRegion region;

    Withdrawal(SoftMemoryRegion region) {
      this.region = region;
    }

    @Override
    public SVCDeregMr execute() throws IOException {
      if (!region.revoke()) {
        throw new IOException("memory is already deregistered");
      }
      region.domain().device().memory().remove(region);
      region.close();
      return this;
    }

    @Override
    public boolean isValid() {
      return region.isOpen();
    }

    @Override
    public SVCDeregMr free() {
      return this;
    }
  }
}
