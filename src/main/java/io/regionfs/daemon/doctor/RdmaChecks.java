package io.regionfs.daemon.doctor;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.device.DeviceFiles;
import io.regionfs.net.verbs.device.Libraries;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.device.RdmaDevice;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.device.RdmaPort;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Checks the RDMA devices, and whether a process can use them. A problem is only a warning, because
 * the software device is used instead unless the user demands an RDMA device.
 *
 * @param devices the RDMA devices of the machine
 * @param question asks a device for its limits, if no other check has found a problem
 */
record RdmaChecks(ExaminedMachine machine, RdmaDevices devices, Question question) {
  private static final String SETUP =
      "install a package for this CPU; in a clone: scripts/setup, after apt-get install gcc";

  /** Asks a device for its limits. */
  interface Question {
    DeviceLimits limitsOf(RdmaDevice device, InetAddress address) throws IOException;
  }

  List<Finding> examine() {
    List<RdmaDevice> all;
    List<String> unsupported;
    try {
      all = devices.all();
      unsupported = devices.unsupported();
    } catch (IOException e) {
      return List.of(
          Finding.warn("rdma", "unreadable: " + DefaultDirectories.reason(e), "run this as root"));
    }
    if (all.isEmpty()) {
      String none =
          unsupported.isEmpty()
              ? "no device"
              : "no device with reliable connections, only %d such as %s"
                  .formatted(unsupported.size(), unsupported.get(0));
      return List.of(
          Finding.ok("rdma", none + ": the software device will use TCP, which needs no setup"),
          memoryLock(false));
    }
    List<Finding> findings = new ArrayList<>();
    findings.add(libraries());
    findings.add(drivers());
    findings.add(libdisni());
    findings.add(memoryLock(true));
    boolean usable = findings.stream().allMatch(f -> f.verdict() == Finding.Verdict.OK);
    all.forEach(device -> findings.add(device(device, usable, all)));
    arpReplies(all).ifPresent(findings::add);
    return List.copyOf(findings);
  }

  private Finding libraries() {
    Libraries libraries = machine.libraries();
    String missing = libraries.missing();
    if (missing.isEmpty()) {
      return Finding.ok(
          "rdma library",
          Stream.of(Libraries.VERBS, Libraries.CM)
              .flatMap(name -> libraries.find(name).stream())
              .map(Path::toString)
              .collect(Collectors.joining(", ")));
    }
    return Finding.of("rdma library", Finding.Verdict.WARN, new IOException(missing));
  }

  private Finding drivers() {
    Path directory = machine.path("etc/libibverbs.d");
    try {
      List<String> names = new ArrayList<>();
      if (Files.isDirectory(directory)) {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*.driver")) {
          files.forEach(
              file -> names.add(String.valueOf(file.getFileName()).replace(".driver", "")));
        }
      }
      return names.isEmpty()
          ? Finding.warn(
              "rdma driver", "no driver in /etc/libibverbs.d", "apt-get install ibverbs-providers")
          : Finding.ok("rdma driver", String.join(" ", names.stream().sorted().toList()));
    } catch (IOException e) {
      return Finding.warn("rdma driver", DefaultDirectories.reason(e), "run this as root");
    }
  }

  private Finding libdisni() {
    String name = System.mapLibraryName("disni");
    Optional<Path> library =
        Stream.of(System.getProperty("java.library.path", "").split(":", -1))
            .filter(directory -> directory.startsWith("/"))
            .map(directory -> machine.path(directory.substring(1)).resolve(name))
            .filter(Files::isRegularFile)
            .findFirst();
    return library
        .map(path -> Finding.ok("libdisni", path.toString()))
        .orElseGet(() -> Finding.warn("libdisni", name + " was not built", SETUP));
  }

  private Finding memoryLock(boolean needed) {
    try {
      MemlockLimit lock = MemlockLimit.of(machine.root());
      if (lock.isTiny() && needed) {
        return Finding.warn(
            "memlock",
            lock.text()
                + ": an RDMA device needs "
                + (MemlockLimit.LEAST_BYTES >> 20)
                + " MiB plus the memory to lend",
            MemlockLimit.cure());
      }
      return Finding.ok(
          "memlock", lock.text() + (lock.isTiny() ? " (enough without an RDMA device)" : ""));
    } catch (IOException e) {
      return Finding.warn("memlock", "unknown: " + e.getMessage(), "look at ulimit -l");
    }
  }

  /**
   * Linux answers ARP requests for any of its addresses on any interface, so a peer may send to the
   * wrong card. Source: librdmacm.md of rdma-core, "Using multiple interfaces".
   */
  private Optional<Finding> arpReplies(List<RdmaDevice> all) {
    List<String> interfaces =
        all.stream()
            .filter(RdmaDevice::isActive)
            .flatMap(device -> device.interfaces().stream())
            .distinct()
            .filter(name ->
                devices.addresses().getOrDefault(name, List.of()).stream()
                    .anyMatch(Inet4Address.class::isInstance))
            .toList();
    if (interfaces.size() < 2) {
      return Optional.empty();
    }
    boolean strict =
        interfaces.stream()
            .map(name -> Math.max(arpIgnore("all"), arpIgnore(name)))
            .allMatch(mode -> mode == 1 || mode == 2);
    return Optional.of(
        strict
            ? Finding.ok(Doctor.ARP_CHECK, "each RDMA interface answers only for its own address")
            : Finding.warn(
                Doctor.ARP_CHECK,
                "%d RDMA interfaces answer for each other's addresses, so peers may reach the wrong card"
                    .formatted(interfaces.size()),
                "as root: sysctl -w net.ipv4.conf.all.arp_ignore=2"));
  }

  private int arpIgnore(String networkInterface) {
    try {
      Path file = machine.path("proc/sys/net/ipv4/conf/" + networkInterface + "/arp_ignore");
      return Integer.parseInt(Files.readString(file).strip());
    } catch (IOException | NumberFormatException e) {
      return 0; // the kernel's default
    }
  }

  /** A host uses one card, so the others need neither a cable nor an address. */
  private boolean isSpare(RdmaDevice device, List<RdmaDevice> all) {
    return !isConfigured(device)
        && all.stream().anyMatch(one -> isConfigured(one) && one.megabits() >= device.megabits());
  }

  private boolean isConfigured(RdmaDevice device) {
    return device.isActive() && !devices.addressesOf(device, 0).isEmpty();
  }

  private Finding device(RdmaDevice device, boolean usable, List<RdmaDevice> all) {
    String check = "rdma " + device.name();
    String found =
        device.ports().stream().map(port -> text(device, port)).collect(Collectors.joining("; "));
    List<InetAddress> addresses = devices.addressesOf(device, 0);
    String interfaces = String.join(" ", device.interfaces());
    if (isSpare(device, all)) {
      return Finding.ok(check, found + "; not needed");
    }
    if (!device.isActive()) {
      return Finding.warn(
          check,
          found,
          interfaces.isEmpty()
              ? "check its cable and switch"
              : "ip link set " + interfaces + " up");
    }
    if (addresses.isEmpty()) {
      return Finding.warn(
          check,
          found,
          "give its interface an address: ip addr add ADDRESS/BITS dev "
              + (interfaces.isEmpty() ? "INTERFACE" : interfaces));
    }
    try {
      new DeviceFiles(machine.root()).check(device);
      return usable
          ? Finding.ok(check, found + "; " + text(question.limitsOf(device, addresses.get(0))))
          : Finding.ok(check, found);
    } catch (IOException e) {
      Finding trouble = Finding.of(check, Finding.Verdict.WARN, e);
      return Finding.warn(check, found + "; " + trouble.found(), trouble.advice());
    }
  }

  private String text(RdmaDevice device, RdmaPort port) {
    String addresses =
        devices.addressesOf(device, port.number()).stream()
            .map(InetAddress::getHostAddress)
            .collect(Collectors.joining(" "));
    return "port "
        + port.number()
        + " "
        + port.transport()
        + " "
        + port.state()
        + (port.interfaces().isEmpty() ? "" : ", " + String.join(" ", port.interfaces()))
        + ", "
        + (addresses.isEmpty() ? "no address" : addresses)
        + (port.isActive() && port.megabits() > 0
            ? ", " + SizeFormat.linkSpeed(port.megabits())
            : "");
  }

  private static String text(DeviceLimits limits) {
    return "atomics: "
        + limits.atomics().name().toLowerCase(Locale.ROOT)
        + (limits.onDemandPaging() ? ", paging on demand" : ", no paging on demand")
        + ", MTU "
        + limits.mtu()
        + ", "
        + limits.registrations()
        + " memory regions";
  }
}
