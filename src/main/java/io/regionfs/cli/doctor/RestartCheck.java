package io.regionfs.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks whether a mount can outlive its process. */
record RestartCheck(ExaminedMachine machine) {
  private static final String CHECK = "restart";
  private static final Pattern RELEASE = Pattern.compile("(\\d{1,4})\\.(\\d{1,3})");
  private static final int RESENDS = 6_009;

  Finding examine() {
    if (kernel() < RESENDS) {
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

  /** 6009 for Linux 6.9. An unknown kernel counts as new enough. */
  private int kernel() {
    try {
      Matcher numbers =
          RELEASE.matcher(Files.readString(machine.path("proc/sys/kernel/osrelease")));
      return numbers.lookingAt()
          ? 1000 * Integer.parseInt(numbers.group(1)) + Integer.parseInt(numbers.group(2))
          : RESENDS;
    } catch (IOException e) {
      return RESENDS;
    }
  }
}
