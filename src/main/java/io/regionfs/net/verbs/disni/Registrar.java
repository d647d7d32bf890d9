package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.impl.NatObject;
import io.regionfs.base.posix.KernelRelease;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.soft.SoftDevice;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers memory in one protection domain, within the device's limits. If the device refuses, the
 * exception names the probable limit and how to raise it.
 *
 * <p>Devices reuse the key of deregistered memory for the next registration, and processes reuse
 * addresses. So memory that peers may access gets a device address that was never used. It comes
 * from {@link DeviceAddresses}. If the device accepts only addresses of the process, it is that of
 * a {@link SecondMapping}.
 *
 * @param onDemand whether memory that peers access is not pinned, because the device handles page
 *     faults. Memory for local use is always pinned: it is small and in constant use
 * @param takesAddresses whether the device address of memory can differ from the address in this
 *     process
 */
record Registrar(IbvPd domain, DeviceLimits limits, boolean onDemand, boolean takesAddresses) {
  private static final Logger LOG = LoggerFactory.getLogger(Registrar.class);

  /**
   * IBV_ACCESS_RELAXED_ORDERING. Only for the local ends of transfers, which nobody looks at before
   * the completion. In memory that peers access, a size must not overtake its bytes.
   */
  private static final int RELAXED_ORDERING = 1 << 20;

  private static final int LOCAL_WRITE = IbvMr.IBV_ACCESS_LOCAL_WRITE;
  private static final int REMOTE_READ = LOCAL_WRITE | IbvMr.IBV_ACCESS_REMOTE_READ;
  private static final int REMOTE_WRITE = REMOTE_READ | IbvMr.IBV_ACCESS_REMOTE_WRITE;

  static Registrar of(OpenDevice device, Pinning pinning) throws IOException {
    boolean onDemand = pinning.pagesOnDemand(device.limits(), MemlockLimit.ofThisProcess());
    // Before Linux 5.6, mlx5 looked for missing pages at the device address, not the process's.
    boolean takesAddresses =
        device.takesAddresses() && (!onDemand || isAtLeast(System.getProperty("os.version"), 5, 6));
    return new Registrar(device.domain(), device.limits(), onDemand, takesAddresses);
  }

  /**
   * @param release such as 6.1.0-13-amd64
   */
  static boolean isAtLeast(@Nullable String release, int major, int minor) {
    return KernelRelease.parse(String.valueOf(release))
        .filter(one -> one.isAtLeast(major, minor))
        .isPresent();
  }

  /** The same for another protection domain. */
  Registrar in(IbvPd other) {
    return new Registrar(other, limits, onDemand, takesAddresses);
  }

  /** A registrar that always pins, for memory in constant use. */
  Registrar pinned() {
    return new Registrar(domain, limits, false, takesAddresses);
  }

  /** The registrar for {@link Fabric#registerResident}. */
  Registrar resident(MemlockLimit lock) {
    return lock.lockableBytes() == Long.MAX_VALUE ? pinned() : this;
  }

  /**
   * @param ofFile whether the memory is mapped from a file, as {@link Fabric#registerFile} says
   * @param registrations number of existing registrations, for the error message
   * @param registeredBytes their total size, for the error message
   */
  Registration register(
      long address,
      long length,
      Access access,
      boolean ofFile,
      int registrations,
      long registeredBytes)
      throws IOException {
    if (length > limits.registrationBytes()) {
      throw new IOException(
          length + " bytes are more than device " + limits.device() + " registers at a time");
    }
    try {
      return register(address, (int) length, access, ofFile);
    } catch (IOException e) {
      throw new IOException(
          length
              + " bytes could not be registered with device "
              + limits.device()
              + " ("
              + e.getMessage()
              + "): "
              + (onDemand && access != Access.LOCAL ? "try --pin always; " : "")
              + reason(limits, MemlockLimit.ofThisProcess(), registrations, registeredBytes),
          e);
    }
  }

  /** A peer is about to use the memory, and each page fault would stop its queue pair. */
  void prefetch(IbvMr region, Access access) {
    if (!onDemand || access == Access.LOCAL) {
      return;
    }
    boolean write = access == Access.REMOTE_WRITE;
    try {
      NativeVerbs.prefetch(
          ((NatObject) region).getObjId(), region.getAddr(), region.getLength(), write);
    } catch (IOException e) {
      LOG.debug("The device fetches pages only when they are used: {}", e.getMessage());
    }
  }

  private Registration register(long address, int length, Access access, boolean ofFile)
      throws IOException {
    int flags =
        ofFile && !(domain instanceof NatObject)
            ? flags(access) | SoftDevice.FILE_PAGES
            : flags(access);
    if (access == Access.LOCAL) {
      int ordering = domain instanceof NatObject ? RELAXED_ORDERING : 0;
      return new Registration(region(address, length, flags | ordering), null);
    }
    if (takesAddresses) {
      long deviceAddress = DeviceAddresses.OF_DEVICES.take(address, length);
      return new Registration(regionAt(deviceAddress, address, length, flags), null);
    }
    SecondMapping mapping = SecondMapping.of(address, length);
    try {
      long known = mapping == null ? address : mapping.address();
      return new Registration(region(known, length, flags), mapping);
    } catch (IOException e) {
      if (mapping != null) {
        mapping.close();
      }
      throw e;
    }
  }

  /** As {@link Fabric#registerGathered}. The registration closes the mapping, also if it fails. */
  Registration registerGathered(SecondMapping mapping, Access access) throws IOException {
    long address = mapping.address();
    int length = Math.toIntExact(mapping.mappedBytes());
    int flags = flags(access) & ~IbvMr.IBV_ACCESS_ON_DEMAND;
    try {
      IbvMr region =
          takesAddresses
              ? regionAt(DeviceAddresses.OF_DEVICES.take(address, length), address, length, flags)
              : region(address, length, flags);
      mapping.vacate();
      return new Registration(region, mapping);
    } catch (IOException e) {
      mapping.close();
      throw e;
    }
  }

  private IbvMr region(long address, int length, int flags) throws IOException {
    return domain.regMr(address, length, flags).execute().free().getMr();
  }

  /** Registers memory under a device address. DiSNI has no call for this. */
  private IbvMr regionAt(long deviceAddress, long address, int length, int flags)
      throws IOException {
    return domain instanceof NatObject handle
        ? NativeDevice.register(handle.getObjId(), domain, address, length, flags, deviceAddress)
        : SoftDevice.register(domain, address, length, flags, deviceAddress);
  }

  /**
   * On iWARP, the answer to a READ arrives as a write. So its target must allow peers to write, or
   * the transfer fails. With other transports, the target must not allow this.
   */
  private int flags(Access access) {
    int flags =
        switch (access) {
          case LOCAL ->
              limits.isIwarp() ? LOCAL_WRITE | IbvMr.IBV_ACCESS_REMOTE_WRITE : LOCAL_WRITE;
          case REMOTE_READ, READ_ONLY_HOSTS -> REMOTE_READ;
          case REMOTE_WRITE ->
              limits.atomics() == AtomicCapability.NONE
                  ? REMOTE_WRITE
                  : REMOTE_WRITE | IbvMr.IBV_ACCESS_REMOTE_ATOMIC;
        };
    return onDemand && access != Access.LOCAL ? flags | IbvMr.IBV_ACCESS_ON_DEMAND : flags;
  }

  /** The limit that a refused registration has probably exceeded. */
  static String reason(
      DeviceLimits limits, MemlockLimit lock, int registrations, long registeredBytes) {
    if (registrations >= limits.registrations()) {
      return "all " + limits.registrations() + " memory regions of the device are in use";
    }
    if (lock.lockableBytes() < Long.MAX_VALUE) {
      return "the limit of locked memory is "
          + lock.text()
          + ", "
          + (registeredBytes >> 10)
          + " KiB are registered: "
          + MemlockLimit.cure();
    }
    return "the host or the device has no room left ("
        + registrations
        + " regions, "
        + (registeredBytes >> 10)
        + " KiB are registered)";
  }
}
