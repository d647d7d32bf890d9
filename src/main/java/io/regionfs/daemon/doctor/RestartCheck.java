package io.regionfs.daemon.doctor;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import java.util.List;

/** Checks whether a mount can outlive its process. */
record RestartCheck(ExaminedMachine machine, HostFeatures features) {
  private static final String CHECK = "restart";

  Finding examine() {
    if (!features.has(HostFeature.RESEND)) {
      return Finding.warn(
          CHECK,
          "this kernel cannot pass requests on to another process, so a mount ends with its daemon",
          "'regionfs restart' and -o restart need Linux 6.9");
    }
    for (String program : List.of("sh", "setsid", "setpriv")) {
      if (machine.onPath(program).isEmpty()) {
        return Finding.warn(
            CHECK,
            program + " is not on the PATH, so a mount ends with its daemon",
            "apt-get install util-linux");
      }
    }
    return Finding.ok(CHECK, "a mount can outlive its daemon, unless it uses transport=uring");
  }
}
