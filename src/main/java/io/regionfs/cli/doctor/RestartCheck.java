package io.regionfs.cli.doctor;

import io.regionfs.posix.KernelRelease;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;

/** Checks whether a mount can outlive its process. */
record RestartCheck(ExaminedMachine machine) {
  private static final String CHECK = "restart";

  Finding examine() {
    if (!kernelResends()) {
      return Finding.warn(
          CHECK,
          "this kernel cannot pass requests on to another process, so a mount ends with its process",
          "'regionfs restart' and -o restart need Linux 6.9");
    }
    for (String program : List.of("sh", "setsid", "setpriv")) {
      if (machine.onPath(program).isEmpty()) {
        return Finding.warn(
            CHECK,
            program + " is not on the PATH, so a mount ends with its process",
            "apt-get install util-linux");
      }
    }
    return Finding.ok(CHECK, "a mount can outlive its process, unless it uses transport=uring");
  }

  /** An unknown kernel counts as new enough. */
  private boolean kernelResends() {
    try {
      String release = Files.readString(machine.path("proc/sys/kernel/osrelease"));
      return KernelRelease.parse(release).map(one -> one.isAtLeast(6, 9)).orElse(true);
    } catch (IOException e) {
      return true;
    }
  }
}
