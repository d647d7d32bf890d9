package io.regionfs.jobs.agent;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.doctor.Doctor;
import io.regionfs.daemon.doctor.Finding;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Checks a host as {@code doctor} does, before anything is started on any host. */
final class HostExamination {
  private HostExamination() {}

  /**
   * @throws CommandException with the causes and cures, if the host cannot mount
   */
  static AgentCall.Examined of(Path mountPoint, WorkDirectory work) throws IOException {
    List<Finding> findings = Doctor.ofThisMachine().examine();
    List<String> failures =
        findings.stream()
            .filter(finding -> finding.verdict() == Finding.Verdict.FAIL)
            .map(HostExamination::text)
            .toList();
    if (!failures.isEmpty()) {
      throw new CommandException(String.join("; ", failures));
    }
    if (!work.hasPlan()) {
      work.reserveSpare();
      prepare(mountPoint, work);
    }
    HostCards cards = new HostCards(RdmaDevices.ofThisHost(), FabricSelection::examine);
    List<HostAddress> addresses = cards.addresses();
    return new AgentCall.Examined(
        addresses,
        cards.unusable(),
        warnings(findings, "logout|(file|time) limit|fuse timeout"), // files may be lost
        warnings(findings, Doctor.ARP_CHECK));
  }

  private static List<String> warnings(List<Finding> findings, String checks) {
    return findings.stream()
        .filter(one -> one.verdict() == Finding.Verdict.WARN && one.check().matches(checks))
        .map(HostExamination::text)
        .toList();
  }

  private static String text(Finding finding) {
    return finding.found() + (finding.advice().isEmpty() ? "" : ": " + finding.advice());
  }

  /**
   * A new mount point in /tmp goes with the cluster. Any other may be in a shared home directory,
   * where removing it would detach the mounts of other hosts.
   */
  private static void prepare(Path mountPoint, WorkDirectory work) {
    if (MountTable.now().isRegionFs(mountPoint)) {
      throw new CommandException(
          "%s is mounted already, by another command or under another host name: choose another directory, or run %s"
              .formatted(mountPoint, ShellQuoting.command("regionfs", "umount", mountPoint)));
    }
    String cure =
        ": choose a directory that this user can write to"
            + (Slurm.ownJob().isEmpty() ? "" : ", such as /tmp/scratch-$SLURM_JOB_ID");
    try {
      if (!Files.isDirectory(mountPoint)) {
        Files.createDirectories(mountPoint);
        if (DefaultDirectories.resolved(WorkDirectory.DEFAULT_PARENT)
            .equals(mountPoint.getParent())) {
          Files.write(work.mountPointMark(), new byte[0]);
        }
      }
    } catch (IOException e) {
      throw new CommandException(
          "cannot make " + mountPoint + ": " + DefaultDirectories.reason(e) + cure, e);
    }
    if (!Files.isWritable(mountPoint)) {
      throw new CommandException("cannot mount on " + mountPoint + ": permission denied" + cure);
    }
  }
}
