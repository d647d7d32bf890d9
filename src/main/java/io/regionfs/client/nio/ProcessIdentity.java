package io.regionfs.client.nio;

import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.ThreadCredentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Who this program is, for permissions and for the owner of new files.
 *
 * @param credentials all groups and capabilities
 */
record ProcessIdentity(Caller caller, Credentials credentials) {
  private static final String UMASK = "Umask:";
  private static final int USUAL_UMASK = 022;
  private static final int FSETID = 4;

  static ProcessIdentity current() {
    int process = (int) ProcessHandle.current().pid();
    int uid = LibC.INSTANCE.getuid();
    int gid = LibC.INSTANCE.getgid();
    Credentials known = ThreadCredentials.of(process, uid, gid);
    return new ProcessIdentity(
        new Caller(uid, gid, process, umask(), false),
        known == null ? Credentials.of(uid, gid) : known);
  }

  /** Read from the kernel, because umask(2) would change it for a moment. */
  private static int umask() {
    try {
      for (String line : Files.readAllLines(Path.of("/proc/self/status"))) {
        if (line.startsWith(UMASK)) {
          return Integer.parseInt(line.substring(UMASK.length()).strip(), 8);
        }
      }
    } catch (IOException | NumberFormatException e) {
      return USUAL_UMASK;
    }
    return USUAL_UMASK;
  }

  /** The privileges that a file loses when this program writes it. */
  Kill killedByWrites() {
    return keepsSetId() ? Kill.CAPABILITY : Kill.ALL;
  }

  /** Whether set-id bits stay when this program writes a file. */
  boolean keepsSetId() {
    return (credentials.capabilities() >> FSETID & 1) == 1;
  }
}
