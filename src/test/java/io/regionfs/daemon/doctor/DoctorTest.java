package io.regionfs.daemon.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.HostFeatures;
import io.regionfs.daemon.doctor.Finding.Verdict;
import io.regionfs.net.verbs.device.RdmaDevices;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DoctorTest {
  @TempDir private Path directory = Path.of("");

  @Test
  void anEmptyMachineLacksWhatAMountNeeds() {
    List<Finding> findings =
        doctorOf(new ExaminedMachine(directory, 1000, false, Map.of())).examine();
    assertThat(findings)
        .filteredOn(finding -> finding.verdict() == Verdict.FAIL)
        .extracting(Finding::check)
        .containsExactly("fuse device", "fuse library", "fusermount");
    assertThat(findings)
        .filteredOn(finding -> finding.verdict() == Verdict.FAIL)
        .allSatisfy(finding -> assertThat(finding.advice()).isNotEmpty());
  }

  @ParameterizedTest
  @CsvSource({"0, WARN", "1000, OK"})
  void onlyRootIsAdvisedOnNamespaces(int uid, Verdict verdict) {
    assertThat(new NetworkChecks(new ExaminedMachine(directory, uid, false, Map.of())).examine())
        .filteredOn(finding -> finding.check().equals("namespaces"))
        .extracting(Finding::verdict)
        .containsExactly(verdict);
  }

  private List<Finding> onLinux(String release, String without) throws IOException {
    Path settings = Files.createDirectories(directory.resolve("proc/sys/kernel"));
    Files.writeString(settings.resolve("osrelease"), release);
    return new KernelChecks(
            new ExaminedMachine(directory, 1000, false, Map.of(HostFeatures.WITHOUT, without)))
        .examine();
  }

  @ParameterizedTest
  @CsvSource({
    "5.15.0, '', expire-only, boot Linux 6.5 or later",
    "6.8.0, '', passthrough, 'boot Linux 6.9 or later, and mount as root'",
    "7.3.0, '', passthrough, mount as root",
    "7.3.0, after-5.15, direct-mmap, unset REGIONFS_WITHOUT",
    "4.18.0, '', not supported, boot Linux 5.10 or later",
    "7.3.0, nonsense, nonsense, correct or unset it"
  })
  void whatIsMissingComesWithItsCure(String release, String without, String found, String cure)
      throws IOException {
    assertThat(onLinux(release, without))
        .filteredOn(finding -> finding.found().contains(found))
        .extracting(Finding::advice)
        .containsExactly(cure);
  }

  @ParameterizedTest
  @CsvSource({
    "120, 30, WARN, fs.fuse.max_request_timeout is 120:",
    "5, 0, WARN, before 15 s",
    "0, 30, OK, fs.fuse.default_request_timeout is 30;"
  })
  void aTimeoutForRequestsIsNamed(String max, String byDefault, Verdict verdict, String found)
      throws IOException {
    assertThat(onLinux("7.3.0", "")).extracting(Finding::check).doesNotContain("fuse timeout");
    Path settings = Files.createDirectories(directory.resolve("proc/sys/fs/fuse"));
    Files.writeString(settings.resolve("max_request_timeout"), max + "\n");
    Files.writeString(settings.resolve("default_request_timeout"), byDefault + "\n");
    assertThat(onLinux("7.3.0", ""))
        .filteredOn(finding -> finding.found().contains(found))
        .extracting(Finding::verdict)
        .containsExactly(verdict);
  }

  private ExaminedMachine withProcessFile(String name, String text) throws IOException {
    Files.writeString(Files.createDirectories(directory.resolve("proc/self")).resolve(name), text);
    return new ExaminedMachine(directory, 1000, false, Map.of());
  }

  @ParameterizedTest
  @CsvSource({
    "unlimited, unlimited, OK, OK, none",
    "20000000, 3600, FAIL, WARN, a mount needs 64.0 MiB",
    "200000000, unlimited, WARN, OK, can have only 128 MiB"
  })
  void limitsThatANodeInheritsAreFound(
      String bytes, String seconds, Verdict ofFiles, Verdict ofTime, String found)
      throws IOException {
    List<Finding> findings =
        new LimitChecks(
                withProcessFile(
                    "limits",
                    "Max cpu time  %s  unlimited  seconds%nMax file size  %s  unlimited  bytes%n"
                        .formatted(seconds, bytes)))
            .examine();
    assertThat(findings).extracting(Finding::verdict).containsExactly(ofFiles, ofTime);
    assertThat(findings.get(0).found()).contains(found);
  }

  /** As in a container without CAP_SYS_ADMIN. */
  @Test
  void userZeroThatMayNotMountIsToldSo() {
    assertThat(doctorOf(new ExaminedMachine(directory, 0, false, Map.of())).examine())
        .filteredOn(finding -> finding.check().equals("fusermount"))
        .singleElement()
        .satisfies(finding -> assertThat(finding.verdict()).isEqualTo(Verdict.FAIL))
        .satisfies(finding -> assertThat(finding.advice()).contains("--cap-add SYS_ADMIN"));
  }

  /**
   * Examines a directory that looks like the root of a machine. Its RDMA devices cannot be opened.
   */
  private static Doctor doctorOf(ExaminedMachine machine) {
    RdmaChecks.Question refused =
        (device, address) -> {
          throw new IOException("not this host's, so it cannot be checked");
        };
    return new Doctor(new RdmaChecks(machine, new RdmaDevices(machine.root(), Map.of()), refused));
  }
}
