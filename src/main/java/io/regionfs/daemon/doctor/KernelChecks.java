package io.regionfs.daemon.doctor;

import io.regionfs.base.posix.FuseTimeout;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.KernelRelease;
import io.regionfs.daemon.admin.MissingFeature;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Checks the kernel's release, and which features a mount of this user would lack. */
record KernelChecks(ExaminedMachine machine) {
  private static final String CHECK = "kernel";
  private static final String TIMEOUT_CHECK = "fuse timeout";
  private static final KernelRelease OLDEST = new KernelRelease(5, 10);

  List<Finding> examine() {
    HostFeatures features;
    try {
      features = HostFeatures.probe(machine.root(), machine.environment());
    } catch (IllegalArgumentException e) {
      return List.of(Finding.fail(CHECK, String.valueOf(e.getMessage()), "correct or unset it"));
    }
    List<Finding> findings = new ArrayList<>(List.of(release(features)));
    for (HostFeature feature : features.missing()) {
      if (feature != HostFeature.RESEND) { // RestartCheck reports it
        MissingFeature missing = MissingFeature.of(feature, features);
        findings.add(
            Finding.warn(
                "feature", "no " + missing.name() + ": " + missing.cost(), missing.cure()));
      }
    }
    findings.add(new RestartCheck(machine, features).examine());
    requestTimeout().ifPresent(findings::add);
    return List.copyOf(findings);
  }

  private Optional<Finding> requestTimeout() {
    FuseTimeout timeout = FuseTimeout.of(machine.root());
    if (timeout.max() != 0) {
      return Optional.of(
          Finding.warn(
              TIMEOUT_CHECK,
              ("%s is %d: a wait for a lock, a host or an origin fails before %d s have passed,"
                      + " and a longer restart aborts the mount")
                  .formatted(FuseTimeout.MAX, timeout.max(), timeout.longest()),
              "ask the administrator for 'sysctl " + FuseTimeout.MAX + "=0', and mount again"));
    }
    if (timeout.byDefault() != 0) {
      return Optional.of(
          Finding.ok(
              TIMEOUT_CHECK,
              "%s is %d; mounts ask for %d s instead"
                  .formatted(FuseTimeout.DEFAULT, timeout.byDefault(), timeout.longest())));
    }
    return Optional.empty();
  }

  private Finding release(HostFeatures features) {
    KernelRelease release = KernelRelease.of(machine.root()).orElse(new KernelRelease(0, 0));
    if (!release.isAtLeast(OLDEST.major(), OLDEST.minor())) {
      return Finding.warn(
          CHECK, "Linux " + release + " is not supported", "boot Linux " + OLDEST + " or later");
    }
    return Finding.ok(
        CHECK,
        "Linux "
            + release
            + (features.offered().equals(HostFeatures.ALL.offered())
                ? ""
                : "; 'regionfs status --verbose' of a mount also detects features that the vendor has backported"));
  }
}
