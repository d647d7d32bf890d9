package io.regionfs.daemon.doctor;

import io.regionfs.base.posix.Architecture;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Runs all checks of a machine. Those without which nothing can be mounted come first. */
public final class Doctor {
  /** The check that matters only if RDMA is used. */
  public static final String ARP_CHECK = "arp";

  private final ExaminedMachine machine;
  private final RdmaChecks rdma;

  Doctor(RdmaChecks rdma) {
    this.machine = rdma.machine();
    this.rdma = rdma;
  }

  public static Doctor ofThisMachine() throws SocketException {
    return new Doctor(
        new RdmaChecks(
            ExaminedMachine.ofThisProcess(), RdmaDevices.ofThisHost(), FabricSelection::examine));
  }

  /** The one check that cannot wait for further processes, because the kernel would kill them. */
  public static Optional<Finding> tooSmallJob() {
    return new MemoryChecks(ExaminedMachine.ofThisProcess()).tooSmallJob();
  }

  public List<Finding> examine() {
    List<Finding> findings = new ArrayList<>();
    findings.add(java());
    findings.add(processor());
    findings.addAll(new FuseChecks(machine).examine());
    findings.addAll(new MemoryChecks(machine).examine());
    findings.addAll(new LimitChecks(machine).examine());
    findings.addAll(rdma.examine());
    findings.addAll(new NetworkChecks(machine).examine());
    findings.addAll(new KernelChecks(machine).examine());
    return List.copyOf(findings);
  }

  private static Finding processor() {
    String refusal = Architecture.refusal();
    if (refusal.isEmpty()) {
      return Finding.ok(
          "processor", Architecture.name() + ", pages of " + (KernelPage.BYTES >> 10) + " KiB");
    }
    int cure = refusal.indexOf(": ");
    return Finding.fail("processor", refusal.substring(0, cure), refusal.substring(cure + 2));
  }

  private static Finding java() {
    String found =
        System.getProperty("java.vm.name")
            + " "
            + Runtime.version()
            + ", "
            + System.getProperty("java.home");
    return Finding.ok("java", found);
  }
}
