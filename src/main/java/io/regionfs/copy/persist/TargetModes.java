package io.regionfs.copy.persist;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.EffectiveAccess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** The modes in a directory target. All is made private, and opened when it is complete. */
final class TargetModes {
  static final FileAttribute<?> PRIVATE_FILE = mode("rw-------");
  static final FileAttribute<?> PRIVATE_DIRECTORY = mode("rwx------");

  private static final int PERMISSIONS = 0777;
  private static final int SET_GID = 02000;
  private static final int USUAL_UMASK = 022;
  private static final int UMASK = umask();

  /** The file is another user's, or its filesystem has no modes. */
  private static final Set<Integer> REFUSALS =
      Set.of(Errno.EPERM.code(), Errno.EACCES.code(), Errno.EOPNOTSUPP.code(), Errno.ENOSYS.code());

  private TargetModes() {}

  private static FileAttribute<?> mode(String text) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(text));
  }

  /**
   * Opens or closes a file or a directory, so that it admits the users whom its source admits. As
   * for any new file, the umask counts unless the file has inherited an ACL.
   */
  static void apply(Path file, EffectiveAccess source) throws IOException {
    String path = RawNames.of(file);
    FileStat stat = AtSyscalls.stat(AtSyscalls.AT_FDCWD, path);
    boolean hasAcl = AtSyscalls.xattr(AtSyscalls.AT_FDCWD, path, PosixAcl.ACCESS) != null;
    EffectiveAccess copy =
        hasAcl ? EffectiveAccess.ofCopy(AtSyscalls.AT_FDCWD, path) : EffectiveAccess.of(stat);
    int shared = source.limit(copy) & EffectiveAccess.NOT_OWNER & (hasAcl ? PERMISSIONS : ~UMASK);
    int mode = stat.isDirectory() ? 0700 | shared : 0600 | (shared & 0066);
    if (mode == (stat.mode() & PERMISSIONS) || !(stat.isFile() || stat.isDirectory())) {
      return;
    }
    try {
      AtSyscalls.setMode(AtSyscalls.AT_FDCWD, path, mode | (stat.mode() & SET_GID));
    } catch (SystemCallException e) {
      if (!REFUSALS.contains(e.errno())) {
        throw e;
      }
    }
  }

  /** Source: proc(5). The system call would change it for a moment, for all threads. */
  private static int umask() {
    try (var lines = Files.lines(Path.of("/proc/self/status"), StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith("Umask:"))
          .map(line -> Integer.parseInt(line.substring("Umask:".length()).strip(), 8))
          .findFirst()
          .orElse(USUAL_UMASK);
    } catch (IOException e) {
      return USUAL_UMASK;
    }
  }
}
