package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.RdmaProvider;
import io.regionfs.base.posix.ResourceLimits;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.device.Candidates;
import io.regionfs.net.verbs.device.DeviceFiles;
import io.regionfs.net.verbs.device.DeviceName;
import io.regionfs.net.verbs.device.Libraries;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.device.RdmaDevice;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.soft.ProviderSeat;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether an RDMA device can be used, and if so installs DiSNI's native provider. Cheap
 * checks come first. If one of them fails, nothing is left that would disturb the software device.
 * If the last step fails, it undoes its changes.
 */
final class VerbsProbe {
  private static final String SETUP = "build it with scripts/setup (it needs a C compiler)";
  private static final String DRIVER =
      "see 'regionfs doctor', and that ibverbs-providers has a driver for it (ibv_devices)";

  private static final int NO_DEVICE = 19;

  private VerbsProbe() {}

  /**
   * Checks that a device can be used. The native provider stays installed.
   *
   * @return what the device is and can do
   * @throws IOException if it cannot be used; the message says in one line why, and what to do
   */
  static DeviceLimits open(RdmaDevices host, Candidates candidates, @Nullable DeviceName wanted)
      throws IOException {
    RdmaDevice only = candidates.only();
    if (only != null) {
      new DeviceFiles(host.root()).check(only);
    }
    ResourceLimits.raise(ResourceLimits.MEMLOCK);
    checkMemoryLock();
    loadLibrary(candidates);
    DeviceLimits found = bind(candidates);
    if (wanted != null && !isMeant(wanted, found)) {
      unseat();
      throw new IOException(otherDevice(candidates, wanted, found));
    }
    return found;
  }

  /**
   * Whether an RDMA device serves the address. This binds the address to find out, because the
   * kernel's files do not always tell:
   *
   * <ul>
   *   <li>Before Linux 6.5, the files of iWARP devices name no interface.
   *   <li>The address may belong to an interface on top of the device's interface.
   * </ul>
   *
   * @throws IOException if this cannot be found out, and some device might serve the address
   */
  static boolean serves(List<RdmaDevice> all, InetAddress address) throws IOException {
    RdmaProvider seated = ProviderSeat.provider();
    if (seated != null && !(seated instanceof NativeProvider)) {
      return false;
    }
    try {
      loadLibrary(new Candidates(address, all));
      NativeDevice.at(address);
      return true;
    } catch (IOException e) {
      if (!saysNoDevice(e) && all.stream().anyMatch(device -> device.interfaces().isEmpty())) {
        throw e;
      }
      return false;
    } catch (LinkageError e) {
      throw new IOException("libdisni does not fit (" + e.getMessage() + "): " + SETUP, e);
    } finally {
      ProviderSeat.take(seated);
    }
  }

  /** Whether an exception of libdisni reports ENODEV. */
  private static boolean saysNoDevice(IOException e) {
    return String.valueOf(e.getMessage()).contains("(errno " + NO_DEVICE + ")");
  }

  private static void checkMemoryLock() throws IOException {
    MemlockLimit lock = MemlockLimit.ofThisProcess();
    if (lock.isTiny()) {
      throw new IOException(
          "only "
              + lock.text()
              + " of memory can be locked, an RDMA device needs "
              + (MemlockLimit.LEAST_BYTES >> 20)
              + " MiB and more: "
              + MemlockLimit.cure());
    }
  }

  @SuppressWarnings("restricted") // the launcher enables native access
  private static void loadLibrary(Candidates candidates) throws IOException {
    try {
      System.loadLibrary("disni");
    } catch (UnsatisfiedLinkError e) {
      String text = String.valueOf(e.getMessage());
      throw new IOException(
          "RDMA device "
              + names(candidates)
              + " is there, but libdisni"
              + (text.contains("java.library.path")
                  ? " is not: "
                  : " cannot be loaded (" + text + "): ")
              + SETUP,
          e);
    }
    int version;
    try {
      version = NativeVerbs.version();
    } catch (UnsatisfiedLinkError e) {
      throw new IOException("libdisni is not RegionFS's own: " + SETUP, e);
    }
    if (version != NativeVerbs.VERSION) {
      throw new IOException(
          "libdisni has version "
              + version
              + ", but "
              + NativeVerbs.VERSION
              + " is needed: "
              + SETUP);
    }
  }

  private static boolean isMeant(DeviceName wanted, DeviceLimits found) {
    return found.device().equals(wanted.device())
        && (wanted.port() == 0 || wanted.port() == found.port());
  }

  private static DeviceLimits bind(Candidates candidates) throws IOException {
    try {
      return NativeDevice.at(candidates.address());
    } catch (IOException e) {
      unseat();
      String missing = new Libraries(Path.of("/"), System.getenv()).missing();
      throw new IOException(
          "RDMA device "
              + names(candidates)
              + " cannot be used at "
              + candidates.address().getHostAddress()
              + ": "
              + (missing.isEmpty() ? e.getMessage() + ": " + DRIVER : missing),
          e);
    } catch (LinkageError e) {
      unseat();
      throw new IOException("libdisni does not fit (" + e.getMessage() + "): " + SETUP, e);
    }
  }

  private static String otherDevice(Candidates candidates, DeviceName wanted, DeviceLimits found) {
    String address = candidates.address().getHostAddress();
    return "the kernel gives "
        + address
        + " to "
        + found.device()
        + ":"
        + found.port()
        + ", not to "
        + wanted
        + ": both serve it, and only the address chooses. Give "
        + wanted.device()
        + " an interface and address of its own, or remove the other: rdma link delete "
        + found.device();
  }

  private static String names(Candidates candidates) {
    return candidates.devices().stream().map(RdmaDevice::name).collect(Collectors.joining(" or "));
  }

  /** Removes the native provider, so that another one can be installed. */
  static void unseat() {
    ProviderSeat.take(null);
  }
}
